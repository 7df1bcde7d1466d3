# Builds and installs consens. `make help` lists the goals; tests/tests.mk has those of the tests.
# Sources are found by wildcard, so a new file needs no edit here.
#
#   make VARIANT=debug|release|asan|tsan|cov|fuzz   objects under build/VARIANT/
#   make CC=clang-22                                objects under build/clang-VARIANT/
#   make CPPFLAGS=... CFLAGS=... LDFLAGS=...        added to the project's flags
#   make LTO=0                                      links faster; the program is a little slower
#   make JOBS=1                                     one compiler at a time, not one for each core
#   make WERROR=1                                   warnings are errors
#   make CC=aarch64-linux-gnu-gcc                   a cross build; ar, ld and objcopy follow CC

# Systems that cannot build consens get one message. It comes first, and in the syntax of make 3.81, which macOS has.
SYSTEM := $(shell uname -s)
define NOT_LINUX
consens builds and runs only on Linux, and this system is $(subst Darwin,macOS,$(SYSTEM)).
With Docker, this builds its image, starts three nodes and writes a key:
  cd config && docker compose up -d --wait && docker compose exec -T n1 consens put mykey mydata
See config/docs/containers.md
endef
define NOT_GLIBC
consens builds only with glibc, and this system has musl. Its static program runs here.
With Docker, this builds that program and starts three nodes:
  docker build -f config/Dockerfile --target static --output build/dist . && build/dist/consens dev 3
Or copy it from a Debian machine, where `make dist` builds it. See config/docs/install.md
endef
ifneq ($(SYSTEM),Linux)
$(error $(NOT_LINUX))
endif
# A cross compiler for glibc works on any Linux.
ifneq ($(findstring musl,$(shell ldd --version 2>&1 || :)),)
ifeq ($(findstring -gnu,$(shell $(CC) -dumpmachine 2>/dev/null)),)
$(error $(NOT_GLIBC))
endif
endif
ifneq ($(filter 3.% 4.0 4.1,$(MAKE_VERSION)),)
$(error consens needs GNU make 4.2 or later, and this is $(MAKE_VERSION))
endif

# `make install` uses the compiler and flags of the last `make`, not those of root.
ifeq ($(MAKECMDGOALS),install)
-include build/built.mk
endif

VARIANTS := debug release asan tsan cov fuzz
VARIANT  ?= release
# /etc/os-release has a variable of this name, which some shells export.
ifeq ($(origin VARIANT)$(filter $(VARIANTS),$(VARIANT)),environment)
VARIANT := release
endif
LTO     ?= 1
PREFIX  ?= /usr/local
LIBDIR  ?= $(PREFIX)/lib
DESTDIR ?=
STATIC  := # set by `make dist`, to the libraries that the static ones need
RELEASE  = $(shell sed -n 's/.*define RELEASE_VERSION "\(.*\)"/\1/p' src/base/level.h)

# One compiler for each core, as far as there are 400 MB of memory for each, also in a container.
ifndef JOBS
JOBS := $(shell cat /proc/meminfo /sys/fs/cgroup/memory.max /sys/fs/cgroup/memory/memory.limit_in_bytes 2>/dev/null | \
    awk -v jobs="$$(env -u OMP_NUM_THREADS -u OMP_THREAD_LIMIT nproc)" '/^MemAvailable/ { $$0 = $$2 * 1024 } \
        /^[0-9]/ && $$1 / 4e8 < jobs { jobs = int($$1 / 4e8) } END { print (jobs > 1 ? jobs : 1) }' 2>/dev/null || echo 1)
endif
export JOBS

# A program that is measured or installed has LTO, unless this very command line says LTO=0.
ifneq ($(filter bench deb install install-program,$(MAKECMDGOALS)),)
LTO := 1
endif

# Several goals, as in `make clean all`, run in their order. A -j on the command line wins.
ifeq ($(MAKELEVEL)$(word 2,$(filter-out build/%,$(MAKECMDGOALS)))$(filter clean,$(MAKECMDGOALS)),0)
MAKEFLAGS += -j$(JOBS)
endif

.DEFAULT_GOAL := all
.DELETE_ON_ERROR:
.SUFFIXES:
.PHONY: FORCE help all program generated deps locked-build run demo deb dist man install install-program uninstall clean

help: ## this list
	@awk -F ':.*## ' '/^[a-z-]+:.*## /{printf "  make %-18s %s\n", $$1, $$2}' Makefile tests/tests.mk

# ---- compiler and flags -------------------------------------------------------------------

ifeq ($(origin CC),default)
CC := gcc
endif
IS_CLANG := $(findstring clang,$(notdir $(CC)))
MACHINE  := $(firstword $(subst -, ,$(shell $(CC) $(CFLAGS) -dumpmachine 2>/dev/null)))

# The compiler knows the binutils of its target.
tool = $(or $(shell $(CC) $(CFLAGS) -print-prog-name=$(1) 2>/dev/null),$(1))
ifeq ($(origin AR),default)
AR = $(call tool,ar)
endif
ifeq ($(origin LD),default)
LD = $(call tool,ld)
endif
OBJCOPY ?= $(call tool,objcopy)

ifeq ($(filter $(VARIANT),$(VARIANTS)),)
$(error VARIANT=$(VARIANT): known are $(VARIANTS))
endif
ifeq ($(VARIANT)$(IS_CLANG),fuzz)
$(error VARIANT=fuzz is for libFuzzer: CC=clang-22)
endif

B := build/$(if $(IS_CLANG),clang-)$(VARIANT)
GENERATED := build/generated

WARNINGS := -Wall -Wextra -Wpedantic -Wshadow -Wconversion -Wsign-conversion \
    -Wstrict-prototypes -Wmissing-prototypes -Wold-style-definition -Wpointer-arith \
    -Wcast-qual -Wwrite-strings -Wformat=2 -Wundef -Wvla -Wswitch-enum \
    -Wnull-dereference -Wdouble-promotion -Wdate-time
ifneq ($(IS_CLANG),)
WARNINGS += -Wcast-align -Wimplicit-fallthrough -Wconditional-uninitialized -Wcomma \
    -Wassign-enum -Wunreachable-code -Wthread-safety
else
WARNINGS += -Wcast-align=strict -Wimplicit-fallthrough=5 -Wduplicated-cond \
    -Wduplicated-branches -Wlogical-op -Wjump-misses-init
endif

SANITIZE_asan := -fsanitize=address,undefined -fno-sanitize-recover=all
SANITIZE_fuzz := -fsanitize=fuzzer-no-link,address,undefined -fno-sanitize-recover=all
SANITIZE_tsan := -fsanitize=thread
SANITIZE_cov  := --coverage

BRANCHES_x86_64  := -fcf-protection
BRANCHES_aarch64 := -mbranch-protection=standard

# gcc would clear and copy structs of a few hundred bytes with `rep stos` and `rep movs`, which take
# longer to start than libc takes to finish.
COPIES_x86_64 := $(if $(IS_CLANG),,-mstringop-strategy=libcall)

# A distribution may choose another level, and a second definition would be a warning in each file.
FORTIFY := $(if $(findstring -D_FORTIFY_SOURCE,$(CPPFLAGS) $(CFLAGS)),,-D_FORTIFY_SOURCE=3)

# Unoptimized or instrumented code hides ranges: the compiler then warns of impossible truncation.
# With ASan, -Og compiles in two thirds of the time of -O1, and building takes longer than the tests.
VARIANT_debug   := -O0 -g3 $(if $(IS_CLANG),,-Wno-format-truncation)
VARIANT_release := -O2 -g $(FORTIFY) -fstack-protector-strong \
    -fstack-clash-protection $(BRANCHES_$(MACHINE)) $(COPIES_$(MACHINE))
VARIANT_asan    := -Og -g1 -fno-omit-frame-pointer -Wno-format-truncation
VARIANT_fuzz    := -O1 -g -fno-omit-frame-pointer
VARIANT_tsan    := -O1 -g1 -fno-omit-frame-pointer -Wno-format-truncation
VARIANT_cov     := -O0 -g -Wno-format-truncation

BASE_FLAGS := -std=c23 -D_POSIX_C_SOURCE=200809L -Iinclude -Isrc -I$(GENERATED) -fno-common -pthread \
    $(WARNINGS) $(if $(WERROR),-Werror) $(VARIANT_$(VARIANT)) $(SANITIZE_$(VARIANT))
# Distributions put -flto into CFLAGS, but `ld -r` and objcopy need plain objects. The program has its own LTO, below.
COMPILE := $(CC) $(BASE_FLAGS) -MMD -MP $(CPPFLAGS) $(CFLAGS)$(if $(filter -flto%,$(CFLAGS)), -fno-lto)
# The program and libconsens share their objects. Only the functions of client.h are visible.
SHARED  := -fPIC -fvisibility=hidden
LINK    := $(CC) -pthread $(SANITIZE_$(VARIANT)) -Wl,--as-needed,-z,now $(CFLAGS) $(LDFLAGS)
# At each start, the loader searches the libraries in this order for thousands of symbols. Most are
# in libcrypto and libc.
LIBS    := $(if $(STATIC),,-lcrypto -lc) -lzmq -lczmq -lcivetweb -ljansson -lxxhash -lssl -lcrypto -lnghttp2 -lprotobuf-c \
    -lyaml -lcrypt $(if $(STATIC),$(STATIC) -Xlinker --wrap=_IO_new_fopen) -lpthread -lm

# `make run` and `make demo` report each fifth of the build, not each file.
ifeq ($(IS_BRIEF),)
report = echo "$(1)"
else
report = $(patsubst $@=%,echo "Building consens: % %",$(filter $@=%,$(MILESTONES)))
endif

# Rewritten only when the command changes, so that other flags rebuild the objects.
$(B)/flags: FORCE
	@mkdir -p $(@D)
	@printf '%s\n' '$(COMPILE) $(SHARED) $(LINK)' >$@.$$PPID
	@if cmp -s $@.$$PPID $@; then rm $@.$$PPID; else mv $@.$$PPID $@; fi

# A copy that came through Windows or a zip file would otherwise fail with "not found".
CHECK_TREE = $(if $(shell test -x config/deps.sh && grep -q '^.!.*sh$$' config/deps.sh && echo ok),, \
    $(error The scripts here cannot run: they have CRLF line ends or no permission to execute. \
    Clone or unpack consens again on Linux, on a file system without noexec))

# What is missing is reported once, before anything is compiled. config/scripts/deps/needs.txt has the list.
DEPS = $(CHECK_TREE) BUILD_FLAGS='$(BASE_FLAGS)' LTO_FLAGS='$(if $(LTO_OBJECTS),$(LTO_FLAGS))' \
    $(foreach name,CC CPPFLAGS CFLAGS LDFLAGS AR LD OBJCOPY STATIC,$(name)='$(subst ','\'',$($(name)))') config/deps.sh
$(B)/has-headers: $(B)/flags | $(GENERATED)/etcd.pb-c.h
	@$(DEPS) --check run
	@touch $@

# The C types of etcd's messages. All variants share them. A newer protoc-c works, but warns of its own name.
generated: $(GENERATED)/etcd.pb-c.h
$(GENERATED)/%.pb-c.h $(GENERATED)/%.pb-c.c: src/etcd/proto/%.proto
	@$(DEPS) --check run
	@mkdir -p $(@D)/new
	@$(call report,GEN  $<)
	@said=$$($$(command -v protoc-c >/dev/null && echo protoc-c || echo protoc) \
	    -I$(<D) --c_out=$(@D)/new $< 2>&1) || { echo "$$said" >&2; exit 1; }
	@mv $(@D)/new/$*.pb-c.[ch] $(@D)

# ---- the program and libconsens -----------------------------------------------------------

SOURCES := $(sort $(shell find src -name '[!.]*.[ch]'))
objects = $(patsubst %.c,$(B)/%.o,$(wildcard $(1)))
MAIN    := $(call objects,src/main.c src/net/overrides/getpid.c \
    $(if $(STATIC),src/net/overrides/standalone.c src/net/overrides/nsswitch.c))
OBJECTS := $(filter-out $(MAIN),$(call objects,$(filter %.c,$(SOURCES)))) $(B)/etcd.pb-c.o $(B)/assets.o
ARCHIVE := $(B)/libconsens-all.a
PROGRAM := $(B)/consens
SONAME  := libconsens.so.0
# The runtime of a sanitizer belongs to a program, so those variants have no libconsens.
LIBCONSENS := $(if $(filter debug release,$(VARIANT)),$(B)/$(SONAME) $(B)/libconsens.a)

quoted = $(1) '$(subst ','\'',$(value $(1)))'
all: program $(LIBCONSENS) ## build the program, build/consens, and libconsens
	@$(if $(LIBCONSENS),printf 'define %s\n%s\nendef\n' $(foreach name,CC VARIANT WERROR \
	    CPPFLAGS CFLAGS LDFLAGS,$(call quoted,$(name))) >build/built.mk,:)

# clangd finds this file by itself. A folder's time changes when a file is added to it.
EDITOR_FLAGS = $(filter -std=% -D_POSIX% -I%,$(BASE_FLAGS)) -Itests -I. $(filter -I% -D%,$(CPPFLAGS))
all: build/compile_commands.json
build/compile_commands.json: config/scripts/compile-commands.sh $(B)/flags \
    $(wildcard src/ src/*/ src/*/*/ src/*/*/*/ $(foreach top,tests loadtest,$(top)/ $(top)/*/ $(top)/*/*/))
	@$< '$(subst ','\'',$(EDITOR_FLAGS))' $(filter %.c,$(C_FILES)) >$@.new && $(FINISH)

# A make that is killed must not leave a half-written file, which the next one would accept.
FINISH = mv $@.new $@

# Only the plain release build is copied to build/consens.
RUNNABLE := $(if $(filter build/release,$(B)),build/consens,$(PROGRAM))
program: $(RUNNABLE)
build/consens: build/release/consens
	@cp $< $@.new && $(FINISH)

$(B)/src/%.o: src/%.c $(B)/flags | $(B)/has-headers
	@mkdir -p $(@D)
	@$(call report,CC   $< ($(notdir $(B))))
	@$(COMPILE) $(SHARED) -c $< -o $@
$(B)/etcd.pb-c.o: $(GENERATED)/etcd.pb-c.c $(B)/flags | $(B)/has-headers
	@$(COMPILE) $(SHARED) -w -c $< -o $@

# The web page and openapi.json. The list is rewritten only when a file is added or removed.
ASSETS := $(sort $(wildcard $(addprefix src/front/ui/*.,html css js svg) src/front/rest/openapi.json))
$(B)/assets.list: FORCE
	@mkdir -p $(@D)
	@echo '$(ASSETS)' | cmp -s - $@ || echo '$(ASSETS)' >$@
$(B)/assets.c: config/scripts/embed.sh $(ASSETS) $(B)/assets.list
	@$(call report,GEN  $@)
	@config/scripts/embed.sh $(@D) $(ASSETS) >$@.new && $(FINISH)
$(B)/assets.o: $(B)/assets.c $(B)/flags | $(B)/has-headers
	@$(COMPILE) $(SHARED) --embed-dir=. -c $< -o $@
-include $(OBJECTS:.o=.d) $(MAIN:.o=.d)

# A thin archive only names its objects, so the linker can tell which of them a test uses.
$(ARCHIVE): $(OBJECTS)
	@rm -f $@.new
	@$(AR) rcsT $@.new $^ && $(FINISH)

# gcc's release build compiles the files that every put and get passes a second time, for link-time
# optimization, and links them before the archive. Tests and libconsens use only the archive.
in = $(foreach name,$(2),$(or $(wildcard src/$(1)/$(name).c src/$(1)/*/$(name).c), \
    $(if $(wildcard src/$(1)/*.c),$(error HOT names $(name).c, which is not in src/$(1)))))
HOT := $(call in,front/zmq,calls clients intake long_keys responses) $(call in,protocol/api,ops options request) \
    $(call in,protocol/wire,arguments client_request client_response command reader) \
    $(call in,engine/service,authorizer dispatch postponed service access/callers members/unavailability) \
    $(call in,engine/service/pending,barrier cluster long_polls responder waiters) \
    $(call in,engine/service,access/usage keys/pacer keys/read_path keys/write_path results/reads) \
    $(call in,base,bytes block_cache digest shared stream_mux) $(call in,base/limits,memory) $(call in,protocol/wire,caller) \
    $(call in,etcd/grpc,fields filter loop node_quotas response session stream stream_limits thread_state) \
    $(call in,etcd/api,call call_credential checks counters keys kv range_response range_sender) \
    $(call in,etcd/api,scan watch watch_events writes) \
    $(call in,etcd/proto,arena fast_pack message) $(call in,front,inproc/inproc zmq/fanout) \
    $(call in,net/http,admission body connection feed host job parse render sessions worker) $(call in,base,text) \
    $(call in,front/rest,auth credential head options read reply rest rest_session route serve write) \
    $(call in,engine/service/watch,chains watchers watches) \
    $(call in,engine/replica,apply write_quota inspect liveness proposals renewals reports) \
    $(call in,engine/replica,inflight slot write_queue) \
    $(call in,engine/kv,expiry hash_index history history_trim items kv operations sessions state)
# That path is many small functions, so more inlining spares a put 6 % of its instructions.
LTO_FLAGS := -flto --param max-inline-insns-auto=80 --param inline-unit-growth=100
LTO_OBJECTS := $(if $(filter 1-release,$(LTO)-$(VARIANT)$(IS_CLANG)),$(HOT:%.c=$(B)/lto/%.o))
$(B)/lto/%.o: %.c $(B)/flags | $(B)/has-headers
	@mkdir -p $(@D)
	@$(call report,CC   $< ($(notdir $(B)) with LTO))
	@$(COMPILE) $(SHARED) $(LTO_FLAGS) -c $< -o $@
-include $(LTO_OBJECTS:.o=.d)

# FILE=PERCENT, in the order of the build.
MILESTONES := $(PROGRAM)=95 $(shell echo $(MAIN) $(LTO_OBJECTS) $(OBJECTS) | \
    awk '{ for (i = 0; i < 5; i++) print $$(1 + int(i * NF / 5)) "=" 20 * i }')

# Rewritten only when LTO is switched, which links the program again and keeps all objects.
LINK_LTO := $(if $(LTO_OBJECTS),$(LTO_FLAGS) -flto-partition=one)
$(B)/link-flags: FORCE
	@mkdir -p $(@D)
	@echo '$(LINK_LTO)' | cmp -s - $@ || echo '$(LINK_LTO)' >$@

$(PROGRAM): $(MAIN) $(LTO_OBJECTS) $(ARCHIVE) $(B)/link-flags
	@$(call report,LINK $@)
	@$(LINK) $(LINK_LTO) -o $@.new $(filter %.o %.a,$^) $(LIBS) && $(FINISH)

# libconsens is src/client and the objects that it needs from the archive, joined into one.
$(B)/libconsens.o: $(filter $(B)/src/client/%,$(OBJECTS)) $(ARCHIVE)
	@$(LD) -r -o $@.new $^
	@$(OBJCOPY) --localize-hidden $@.new && $(FINISH)

$(B)/libconsens.a: $(B)/libconsens.o
	@rm -f $@.new
	@$(AR) rcs $@.new $< && $(FINISH)

# nodelete: after dlclose(), a thread may still be waiting for a name server.
$(B)/$(SONAME): $(B)/libconsens.o
	@$(call report,LINK $@)
	@$(LINK) -shared -Wl,-soname,$(SONAME) -Wl,-z,defs,-z,nodelete -o $@.new $< -lzmq && $(FINISH)

# ---- running and installing ---------------------------------------------------------------

deps: ## look for what building and running need; install what is missing with apt-get, dnf or pacman
	@$(DEPS) run $(filter demo,$(MAKECMDGOALS))

# These goals install missing packages first. A plain `make` never installs anything.
$(B)/has-headers $(GENERATED)/etcd.pb-c.h $(GENERATED)/etcd.pb-c.c: \
    | $(addprefix deps-,$(filter bench ui kubernetes,$(MAKECMDGOALS)))

# `make check` may start in another terminal meanwhile. Its build takes the same lock.
locked-build: deps
	@mkdir -p build && test -w build || { echo "The build cannot write to ./build." \
	    "If this disk is read-only, copy the tree to another one. After sudo make, run:"; \
	    printf '  sudo chown -R %s %s\n' "$$(id -u)" $(call shell_word,$(call shell_word,$(CURDIR)/build)); exit 1; } >&2
	@flock -o build/lock $(MAKE) --no-print-directory all IS_BRIEF=1

# Only the command line counts, because many shells export a PORT for another program.
typed      = $(filter command,$(origin $(1)))
shell_word = '$(subst ','\'',$(1))'
dev_option = $(if $(and $(call typed,$(2)),$(value $(2))),$(1) $(call shell_word,$(call untilded,$(value $(2)))))
DEV_OPTIONS = $(if $(call typed,OPTIONS),$(OPTIONS)) $(call dev_option,--port,PORT) $(call dev_option,--data,DATA)
# A refusal of `consens dev` repeats this command, and adds a PORT, DATA or TMPDIR that works.
KEPT  = $(strip $(foreach name,$(filter-out PORT DATA,$(sort $(.VARIABLES))),$(if $(call typed,$(name)),$(name))))
AGAIN = make $(if $(shell test $(call shell_word,$(value PWD)) -ef . || echo elsewhere),-C \
    $(call shell_word,$(CURDIR)) )$@$(if $(KEPT), $(foreach name,$(KEPT),$(name)=$(call shell_word,$(value $(name)))))

run: locked-build ## start three nodes on 3000, 4000 and 5000 until Ctrl-C; PORT=3100 DATA=DIR OPTIONS=--etcd
	@DEV_MAKE_COMMAND=$(call shell_word,$(AGAIN)) \
	    exec $(RUNNABLE) dev $(DEV_OPTIONS)

demo: locked-build ## put on one node, get from all three, stop: exits 0 if it works
	@DEV_MAKE_COMMAND=$(call shell_word,$(AGAIN)) CONSENS=$(RUNNABLE) config/scripts/demo.sh

deb: ## build the Debian packages consens, consens-client, libconsens0 and libconsens-dev into build/deb
	@config/deps.sh run deb
	@LTO=$(LTO) config/debian/build.sh $(RELEASE)

dist: ## build archives with a static program for any Linux into build/dist; ARCHES='amd64 arm64'
	@config/scripts/dist.sh $(RELEASE) $(or $(ARCHES),amd64 arm64)

# Unlike bash, dash and zsh pass PREFIX=~/.local on with its tilde. The shell expands ~ and ~USER here.
tilde = $(filter ~%,$(firstword $(subst /, /,$(1))))
home  = $(or $(filter-out ~%,$(shell echo $(1))),$(error $(1) is no home directory. Give an absolute path))
untilded = $(if $(call tilde,$(1)),$(subst ^$(call tilde,$(1)),$(call home,$(call tilde,$(1))),^$(1)),$(1))
override PREFIX  := $(call untilded,$(PREFIX))
override LIBDIR  := $(call untilded,$(LIBDIR))
override DESTDIR := $(call untilded,$(DESTDIR))
# The units and consens.pc need absolute paths.
absolute = $(if $(or $(DESTDIR),$(filter /%,$(firstword $(1) /))),,$(CURDIR)/)$(1)
override PREFIX := $(call absolute,$(PREFIX))
override LIBDIR := $(call absolute,$(LIBDIR))

# Paths may have spaces: they are quoted, and never goals.
TO     = $(DESTDIR)$(PREFIX)
TO_LIB = $(DESTDIR)$(LIBDIR)
DOC    = $(TO)/share/doc/consens
MAN    = $(TO)/share/man/man1
BASH   = $(TO)/share/bash-completion/completions
ZSH    = $(TO)/share/zsh/site-functions
FISH   = $(TO)/share/fish/vendor_completions.d
UNITS  = $(TO)/lib/systemd/system
# The loader finds new libraries in its cache, which only root can write.
LDCONFIG = $(if $(DESTDIR),,-@PATH="$$PATH:/sbin:/usr/sbin" ldconfig 2>/dev/null || :)
# The program writes its own completions, and the man page's lists. After a cross build an emulator or a native one can.
COMPLETER ?= $(PROGRAM)
MANUALS    = $(patsubst config/%,%,$(wildcard config/docs/*.md config/docs/*.png))
EXAMPLES   = $(patsubst config/%,%,$(shell find config -path 'config/examples/*' -type f))
UNIT_FILES = $(notdir $(wildcard config/systemd/*.service config/systemd/*.timer))

man: program ## show the man page
	@config/scripts/man.sh $(PROGRAM) | man -l -

install: install-program $(LIBCONSENS) ## what `make` built: to PREFIX (/usr/local) and LIBDIR, under DESTDIR
	install -d "$(TO_LIB)/pkgconfig" "$(TO)/include/consens"
	install -m 755 $(B)/$(SONAME) "$(TO_LIB)/$(SONAME)"
	ln -sf $(SONAME) "$(TO_LIB)/libconsens.so"
	install -m 644 $(B)/libconsens.a "$(TO_LIB)/libconsens.a"
	install -m 644 include/consens/client.h "$(TO)/include/consens"
	printf '%s\n' 'prefix=$(PREFIX)' 'libdir=$(subst $(PREFIX)/,$${prefix}/,$(LIBDIR))' \
	    'version=$(RELEASE)' | cat - config/consens.pc >"$(TO_LIB)/pkgconfig/consens.pc"
	chmod 644 "$(TO_LIB)/pkgconfig/consens.pc"
	$(LDCONFIG)

install-program: program
	install -d "$(TO)/bin" "$(DOC)" "$(MAN)" "$(BASH)" "$(ZSH)" "$(FISH)" "$(UNITS)"
	install -m 755 $(PROGRAM) "$(TO)/bin/consens"
	install -m 755 config/consens-undelete "$(TO)/bin"
	install -m 644 tests/interop/vectors.json config/prometheus/alerts.yml \
	    config/grafana/consens.json "$(DOC)"
	@config/scripts/install-manuals.sh "$(DOC)" $(MANUALS) $(EXAMPLES)
	install -D -m 644 config/consens.cfg "$(DOC)/examples/consens.cfg"
	install -m 644 config/consens.1 "$(MAN)"
	install -m 644 $(addprefix config/systemd/,$(UNIT_FILES)) "$(UNITS)"
	cd "$(UNITS)" && sed -i 's|/usr/bin/consens|"$(PREFIX)/bin/consens"|' $(UNIT_FILES)
	@if $(COMPLETER) version >/dev/null 2>&1; then \
	    $(COMPLETER) completion bash >"$(BASH)/consens" && \
	    $(COMPLETER) completion zsh >"$(ZSH)/_consens" && \
	    $(COMPLETER) completion fish >"$(FISH)/consens.fish" && \
	    config/scripts/man.sh $(COMPLETER) >"$(MAN)/consens.1" && \
	    chmod 644 "$(BASH)/consens" "$(ZSH)/_consens" "$(FISH)/consens.fish"; \
	else echo "No completions were installed, and the man page lacks its lists: $(COMPLETER) does not run on this machine." \
	    "COMPLETER=PROGRAM names a consens that does." >&2; fi

uninstall: ## remove what `make install` put there, with the same PREFIX, LIBDIR and DESTDIR
	rm -f "$(TO)/bin/consens" "$(TO)/bin/consens-undelete" "$(TO_LIB)/$(SONAME)" "$(TO_LIB)/libconsens.so" \
	    "$(TO_LIB)/libconsens.a" "$(TO_LIB)/pkgconfig/consens.pc" \
	    "$(TO)/include/consens/client.h" $(patsubst %,"$(DOC)/%",$(notdir $(MANUALS))) \
	    "$(DOC)/vectors.json" "$(DOC)/alerts.yml" "$(DOC)/consens.json" \
	    "$(MAN)/consens.1" $(UNIT_FILES:%="$(UNITS)/%") $(EXAMPLES:%="$(DOC)/%") \
	    "$(BASH)/consens" "$(ZSH)/_consens" "$(FISH)/consens.fish" "$(DOC)/examples/consens.cfg"
	-@find "$(DOC)/examples" -type d -empty -delete 2>/dev/null || :
	-@rmdir "$(TO)/include/consens" "$(DOC)" 2>/dev/null || :
	$(LDCONFIG)

clean: ## remove build/
	rm -rf build

include tests/tests.mk

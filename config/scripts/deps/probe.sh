# probe.sh: looks for the rows of needs.txt by using them as the build does. config/deps.sh sources it.
# shellcheck shell=sh disable=SC2154,SC2034 # the variables belong to deps.sh
python=/usr/bin/python3 # the tests name this one, because it has the distribution's modules
oldest_gcc=16
proto=src/etcd/proto/etcd.proto

# Prints `KIND WHAT OLDEST PACKAGE NAME` for each row of the purposes $1, with the package of this system's family.
rows() {
    grep -E "^($1) " "$parts/needs.txt" | while read -r _ kind what oldest debian fedora arch name; do
        case $family in fedora) package=$fedora ;; arch) package=$arch ;; *) package=$debian ;; esac
        case $what in
        ar) what=${AR%% *} ;;
        ld) what=${LD%% *} ;;
        objcopy) what=${OBJCOPY%% *} ;;
        *:MSGPACK:*) what=msgpack.h:${msgpack_library:-}:${what##*:} ;;
        esac
        echo "$kind $what $oldest $package $name"
    done
}

lacks() { # PACKAGE LINE
    packages="$packages $1"
    report="$report
  $2"
}

# ---- versions -----------------------------------------------------------------------------

# Prints the major, minor and patch number as expressions of C, if the header has them.
version_macros() {
    case $1 in
    gnu/*) echo __GLIBC__ __GLIBC_MINOR__ 0 ;;
    zmq.h) echo ZMQ_VERSION_MAJOR ZMQ_VERSION_MINOR ZMQ_VERSION_PATCH ;;
    msgpack.h) echo MSGPACK_VERSION_MAJOR MSGPACK_VERSION_MINOR MSGPACK_VERSION_REVISION ;;
    civetweb.h) echo CIVETWEB_VERSION_MAJOR CIVETWEB_VERSION_MINOR CIVETWEB_VERSION_PATCH ;;
    jansson.h) echo JANSSON_MAJOR_VERSION JANSSON_MINOR_VERSION JANSSON_MICRO_VERSION ;;
    xxhash.h) echo XXH_VERSION_MAJOR XXH_VERSION_MINOR XXH_VERSION_RELEASE ;;
    openssl/*) echo 'OPENSSL_VERSION_NUMBER>>28' 'OPENSSL_VERSION_NUMBER>>20&255' 'OPENSSL_VERSION_NUMBER>>12&255' ;;
    nghttp2/*) echo 'NGHTTP2_VERSION_NUM>>16' 'NGHTTP2_VERSION_NUM>>8&255' 'NGHTTP2_VERSION_NUM&255' ;;
    protobuf-c/*) echo PROTOBUF_C_VERSION_NUMBER/1000000 PROTOBUF_C_VERSION_NUMBER/1000%1000 PROTOBUF_C_VERSION_NUMBER%1000 ;;
    esac
}

# Sets $number to a version such as 1.43 as an integer that compares.
to_number() {
    IFS=. read -r major minor patch _ <<END
$1
END
    number=$((major * 1000000 + ${minor:-0} * 1000 + ${patch:-0}))
}

is_older() { # FOUND OLDEST: false if either is unknown
    [ -n "$1" ] && [ "$2" != - ] && to_number "$1" && found_number=$number && to_number "$2" && [ "$found_number" -lt "$number" ]
}

# expanded HEADER MAJOR MINOR PATCH: prints the version that the preprocessor sees, if the macros exist.
# shellcheck disable=SC2016 # the shell calculates it
expanded() {
    printf '#include <%s>\nconsens_version $((%s)).$((%s)).$((%s))\n' "$@" >"$scratch/version.c"
    sum=$(eval "$CC $CPPFLAGS $CFLAGS -w -E -P \"\$scratch/version.c\"" 2>/dev/null </dev/null |
        sed -n '/^consens_version/,$p' | tr -d ' \n' | sed 's/^consens_version//; s/[UL]//g' | grep -xE '[0-9a-fx$().<>|&/%*+]+') || return 0
    eval "echo $sum"
}

program_version() {
    case $1 in
    bash) bash -c 'echo "${BASH_VERSINFO[0]}.${BASH_VERSINFO[1]}"' ;;
    "$python") $python -S -c 'import sys; print("%d.%d" % sys.version_info[:2])' ;;
    esac
}

# ---- compiling ----------------------------------------------------------------------------

# Prints C that needs this library and version, and adds the library to $libraries.
use_library() { # HEADER[:LIBRARY[:FUNCTION]] OLDEST
    IFS=: read -r header library function <<END
$1
END
    echo "#include <$header>"
    case $library in *,*) library="${library%,*} -l${library#*,}" ;; esac
    libraries="$libraries ${library:+-l$library}"
    [ -z "$function" ] || echo "__attribute__((used)) void (*use_$function)(void) = (void (*)(void))$function;"
    # src/base/digest.c calls this function if its header exists.
    [ "$header" != xxhash.h ] || cat <<END
#if defined(__x86_64__) && __has_include(<xxh_x86dispatch.h>)
void XXH3_128bits_withSeed_dispatch(void);
__attribute__((used)) void (*use_dispatch)(void) = XXH3_128bits_withSeed_dispatch;
#endif
END
    [ "$2" != - ] || return 0
    to_number "$2"
    # shellcheck disable=SC2046 # three words, or none
    set -- $(version_macros "$header")
    [ $# = 0 ] || printf '#if (%s) * 1000000 + (%s) * 1000 + (%s) < %s\n#error too old\n#endif\n' "$@" "$number"
}

# builds FLAGS: compiles and links a program that uses the `WHAT OLDEST` of each line of its input.
# The compiler's complaints go to $scratch/errors.
builds() {
    libraries=
    {
        printf '#include <%s.h>\n' setjmp stdarg stddef stdint stdio # cmocka.h needs them
        while read -r each_what each_oldest _; do use_library "$each_what" "$each_oldest"; done
        echo 'int main(void) {'
        case $libraries in *-lzmq*) echo 'if (!zmq_has("curve")) puts("no CURVE");' ;; esac
        echo 'return 0; }'
    } >"$scratch/main.c"
    eval "$CC $1 $CPPFLAGS $CFLAGS $LDFLAGS -w \"\$scratch/main.c\" -o \"\$scratch/main\" \
        -Wl,--no-as-needed $libraries ${libraries:+$STATIC}" >"$scratch/errors" 2>&1 </dev/null
}

first_error() {
    { grep -E 'error|undefined|cannot find|not found' "$scratch/errors" || cat "$scratch/errors"; } |
        sed -n "s/.*eval: //; s|$scratch/||g; s/.*: undefined reference/undefined reference/; 1p" | cut -c 1-160
}

# Sets $has_compiler if it can at least build a program without make's flags.
probe_compiler() {
    case $CC in gcc | clang) compiler=$CC ;; cc) compiler=gcc ;; *) compiler= ;; esac
    if ! builds '' </dev/null; then
        has_compiler=
        lacks "$compiler" "a C compiler that works: $(first_error)"
    elif found=$(expanded stddef.h __GNUC__ __GNUC_MINOR__ __GNUC_PATCHLEVEL__) &&
        [ -z "$(expanded stddef.h __clang__ 0 0)" ] && is_older "$found" "$oldest_gcc"; then
        has_old_gcc=yes
        lacks "$compiler" "gcc $oldest_gcc or later (found $found), or clang 22, as in \`make CC=clang-22\`"
    elif ! builds "$BUILD_FLAGS" </dev/null; then
        lacks "$compiler" "a C compiler that takes the build's flags: $(first_error)"
    elif ! builds "$BUILD_FLAGS $LTO_FLAGS" </dev/null; then
        lacks '' "link-time optimization, which \`make LTO=0\` does without: $(first_error)"
    fi
}

probe_library() { # WHAT OLDEST PACKAGE NAME
    needed=$4
    [ "$2" = - ] || needed="$4 $2 or later"
    if [ -z "$has_compiler" ]; then
        lacks "$3" "$needed (${1%%:*}): not checked without a compiler"
    elif ! echo "$1 $2" | builds ''; then
        problem=$(first_error) macros=$(version_macros "${1%%:*}") found=
        # shellcheck disable=SC2086 # three words
        [ -z "$macros" ] || found=$(expanded "${1%%:*}" $macros)
        if is_older "$found" "$2"; then
            lacks "$3" "$needed (found $found)"
        elif [ -n "$found" ]; then
            lacks "$3" "$needed (the header of $found has no library that fits): $problem"
        elif grep -qE 'No such file|file not found' "$scratch/errors"; then
            lacks "$3" "$needed (${1%%:*})"
        else
            lacks "$3" "$needed (${1%%:*}): $problem"
        fi
    fi
}

# Runs the program of `builds`. A plain make does not, because it may build for another machine.
probe_loading() {
    said=$("$scratch/main" 2>&1 </dev/null) || :
    case $said in
    *'error while loading shared libraries: '*)
        said=${said#*libraries: }
        lacks '' "the path of a library when a program starts (${said%%:*})"
        ;;
    *'symbol lookup error'* | *"version \`"*)
        lacks '' "the same libraries at the start as in the build (${said##*"$scratch/main: "})"
        ;;
    *'no CURVE'*) lacks '' 'ZeroMQ with CURVE (this one was built without it)' ;;
    esac
}

# The generated header refuses a protobuf-c that does not fit its compiler. The image's first stage has no sources yet.
probe_protoc() { # PACKAGE NAME
    protoc='protoc-c'
    has protoc-c || protoc=protoc
    if ! has protoc-c && ! { has protoc && has protoc-gen-c; }; then
        lacks "$1" "$2 (protoc-c, or protoc and protoc-gen-c)"
    elif [ ! -e $proto ]; then
        :
    elif ! $protoc -I${proto%/*} --c_out="$scratch" $proto >"$scratch/errors" 2>&1; then
        lacks "$1" "$2 ($protoc fails on $proto): $(first_error)"
    elif [ -n "$has_compiler" ] && [ "$report" = "${report#*  protobuf-c }" ] &&
        ! eval "$CC $CPPFLAGS $CFLAGS -w -fsyntax-only \"\$scratch/etcd.pb-c.c\"" >"$scratch/errors" 2>&1; then
        # shellcheck disable=SC2046 # three words
        lacks "$1" "$2 of the same version as its header ($($protoc --version 2>/dev/null | sed -n 1p) and $(
            expanded protobuf-c/protobuf-c.h $(version_macros protobuf-c/)))"
    fi
}

probe_program() { # WHAT OLDEST PACKAGE NAME
    if ! has "$1"; then
        lacks "$3" "$4 (the program $1)"
    elif [ "$2" != - ] && found=$(program_version "$1") && is_older "$found" "$2"; then
        lacks "$3" "$4 (found $found, needs $2 or later)"
    fi
}

# Sets $report to a line for each thing that is missing, and $packages to those that have them. The compiler and the
# libraries are tried one by one only if they fail together.
probe() {
    packages='' report='' has_compiler=yes has_libraries='' has_old_gcc=
    [ "$probed" != none ] || return 0
    # The library of msgpack-c changed its name with version 6.
    case $probed in *test*) echo stddef.h:msgpack-c - | builds '' && msgpack_library=msgpack-c || msgpack_library=msgpackc ;; esac
    wanted=$(rows "$probed")
    # clang calls itself gcc 4.
    printf '#if __GNUC__ < %s && !defined __clang__\n#error too old\n#endif\n' "$oldest_gcc" >"$scratch/compiler.h"
    if printf '%s\n' "$wanted" | sed -n 's/^library //p' | builds "$BUILD_FLAGS $LTO_FLAGS -include \"\$scratch/compiler.h\""; then
        has_libraries=yes
        [ -z "$may_install" ] || probe_loading
    else
        together=$(first_error)
        probe_compiler
    fi
    while read -r kind what oldest package name; do
        case $kind in
        library) [ -n "$has_libraries" ] || probe_library "$what" "$oldest" "$package" "$name" ;;
        protoc) probe_protoc "$package" "$name" </dev/null ;;
        program) probe_program "$what" "$oldest" "$package" "$name" ;;
        module) $python -c "import $what" 2>/dev/null || lacks "$package" "$name (the module $what for $python)" ;;
        file) [ -e "$what" ] || lacks "$package" "$name (the file $what)" ;;
        esac
    done <<END
$wanted
END
    [ -n "$has_libraries$report" ] || lacks '' "libraries that work together: $together"
}

#!/usr/bin/env bash
# dist-libraries.sh ARCH TRIPLET COMPILER: puts the static libraries for dist.sh into build/static/ARCH/root. They come
# from the Debian mirrors that apt uses here, and are fetched again when Debian updates one. Nothing is installed.
set -euo pipefail
arch=$1 triplet=$2
read -ra compiler <<<"$3"
binaries=(libc6-dev linux-libc-dev libssl-dev libsodium-dev libnghttp2-dev libprotobuf-c-dev libjansson-dev libyaml-dev
    libcrypt-dev libxxhash-dev libbsd-dev libzmq3-dev libczmq-dev libcivetweb-dev libmsgpack-c-dev zlib1g-dev libzstd-dev
    libstdc++-14-dev libgcc-14-dev gcc-14-base)
# Debian's libzmq.a needs GSSAPI, and its libczmq.a libsystemd, which have no static library. civetweb has none either,
# and libxxhash.a lacks the code for AVX2.
sources=(zeromq3 czmq civetweb xxhash)
recipe=$(sha256sum <"$0" && "${compiler[@]}" --version)

mkdir -p "build/static/$arch"/apt/{lists,cache}
cd "build/static/$arch"
for type in deb deb-src; do
    apt-get indextargets --format "$type [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] \$(REPO_URI) \$(RELEASE) main" \
        'Origin: Debian'
done | sort -u >apt/sources.list
[ -s apt/sources.list ] || { echo "apt knows no mirror of Debian; run apt-get update" >&2 && exit 1; }
touch apt/status
apt=(apt-get -qq -o "Dir::Etc::sourcelist=$PWD/apt/sources.list" -o Dir::Etc::sourceparts=- -o "Dir::Cache=$PWD/apt/cache"
    -o Dir::Cache::pkgcache=packages.bin -o "Dir::State::lists=$PWD/apt/lists" -o "Dir::State::status=$PWD/apt/status"
    -o "APT::Architecture=$arch" -o "APT::Architectures=$arch" -o "APT::Sandbox::User=$(id -un 2>/dev/null || :)" -o Acquire::Languages=none)
"${apt[@]}" update
recipe+=$("${apt[@]}" download --print-uris "${binaries[@]}")
[ "$recipe" != "$(cat root/recipe 2>/dev/null)" ] || exit 0

echo "Building the static libraries for $arch"
rm -rf root sources objects
mkdir sources
cd sources
"${apt[@]}" download "${binaries[@]}"
"${apt[@]}" source --download-only --only-source "${sources[@]}"
for package in *.deb; do dpkg-deb -x "$package" ../root; done
for source in "${sources[@]}"; do dpkg-source -q --no-check -x "$source"_*.dsc "$source"; done # apt has checked them

libraries=../root/usr/lib/$triplet
rm "$libraries"/lib{zmq,czmq,xxhash}.a
flags=(--sysroot=../root -O2 -w -fPIE -pthread -ffunction-sections -fdata-sections -D_FORTIFY_SOURCE=3 -fstack-protector-strong)

# library NAME ARGUMENT...: compiles the files among the arguments into libNAME.a.
library() {
    "${compiler[@]}" "${flags[@]}" -c "${@:2}"
    "$triplet-ar" rcsD "$libraries/lib$1.a" ./*.o
    rm ./*.o
}

# libzmq's own configuration probes the machine that builds, and in a cross build it drops close-on-exec and keepalives.
printf '#define %s 1\n' HAVE_{ACCEPT4,CLOCK_GETTIME,FORK,IF_NAMETOINDEX,MKDTEMP,POSIX_MEMALIGN,STRNLEN} \
    ZMQ_HAVE_{LINUX,CURVE,IPC,UIO,IFADDRS,GETRANDOM,NOEXCEPT,ATOMIC_INTRINSICS,EVENTFD,{EVENTFD,O,SOCK}_CLOEXEC} \
    ZMQ_HAVE_{SO_{BINDTODEVICE,KEEPALIVE,PEERCRED,PRIORITY},TCP_KEEP{CNT,IDLE,INTVL},PTHREAD_{SETNAME_2,SET_AFFINITY}} \
    ZMQ_USE_{LIBSODIUM,CV_IMPL_STL11} ZMQ_IOTHREAD_POLLER_USE_EPOLL{,_CLOEXEC} ZMQ_POLL_BASED_ON_POLL >zeromq3/src/platform.hpp
echo '#define ZMQ_HAVE_STRLCPY 1' >>zeromq3/src/platform.hpp # glibc 2.38 added it
# As one unit, it compiles several times faster. The files for WebSocket are left out.
printf '#include "%s"\n' zeromq3/src/*.cpp | grep -v /ws >zmq.cpp
library zmq -nostdinc++ -isystem ../root/usr/include/c++/14 -isystem "../root/usr/include/$triplet/c++/14" \
    -std=gnu++11 -DZMQ_CACHELINE_SIZE=64 zmq.cpp

# Only zconfig is used, with what it calls.
printf '#define %s 1\n' CZMQ_HAVE_LINUX HAVE_{GETIFADDRS,NET_IF_H} >czmq/src/platform.h
library czmq -Iczmq/include czmq/src/z{config,chunk,clock,digest,file,frame,hash,hashx,list,listx,msg,rex,sock,str,sys,uuid,actor}.c

# As in Debian's build, but without the features that load or start other code.
library civetweb -Icivetweb/include -DNO_SSL -DNO_CGI -DUSE_WEBSOCKET -DUSE_STACK_SIZE=102400 civetweb/src/civetweb.c

library xxhash -O3 "xxhash/$([ "$arch" = amd64 ] && echo xxh_x86dispatch || echo xxhash).c"
echo "$recipe" >../root/recipe

#!/usr/bin/env bash
# dist.sh VERSION ARCH...: builds an archive with a static program for each architecture (amd64, arm64) into build/dist.
# `make dist` runs it. The bytes depend only on the sources and on the versions of the compiler and of Debian's
# libraries: all paths are relative, and the caller's flags, clock, user and locale are ignored.
set -euo pipefail
version=$1
export LC_ALL=C
unset MAKEFLAGS MAKELEVEL MFLAGS VARIANT LIBDIR AR LD OBJCOPY GZIP TAR_OPTIONS CPATH LIBRARY_PATH
umask 022

# Prints `SOURCE VERSION COPYRIGHT_FILE` for each source package that has code in the program.
# shellcheck disable=SC2016 # fields of dpkg
contents() {
    local package
    for package in "$base"/sources/{lib,zlib}*.deb; do
        [ -e "$package" ] || continue
        dpkg-deb -W --showformat '${source:Package} ${source:Version} '"$root"'/usr/share/doc/${Package}/copyright\n' "$package"
    done | sort -uk 1,1
}

add_licenses() { # DIRECTORY
    local source file
    install -D -m 644 LICENSE "$1/consens"
    contents | while read -r source _ file; do cp "$file" "$1/$source"; done
    cp /usr/share/common-licenses/* "$1" # Debian's files refer to these
}

bill_of_materials() {
    contents | jq -Rn --arg version "$version" --arg debian "$debian" '{bomFormat: "CycloneDX", specVersion: "1.4", version: 1,
        metadata: {component: {type: "application", name: "consens", $version}},
        components: [{type: "operating-system", name: "debian", version: $debian}, (inputs | split(" ") |
            {type: "library", name: .[0], version: .[1], purl: "pkg:deb/debian/\(.[0])@\(.[1] | @uri)?distro=debian-\($debian)"})]}'
}

give_up() { # WHY
    echo "$1 Docker builds the same archive:
  docker build -f config/Dockerfile --target static --output build/dist ." >&2
    exit 1
}

debian=$(command -v apt-get >/dev/null && grep -soE '^13\b' /etc/debian_version) ||
    give_up 'make dist takes its libraries from Debian 13 with apt-get, and this is another system.'
for arch in "${@:2}"; do
    [[ $arch =~ ^(amd64|arm64)$ ]] || { echo "ARCHES=$arch: known are amd64 and arm64" >&2 && exit 2; }
done
config/deps.sh dist "${@:2}"
version_of_cc=$("${CC:-gcc}" -dumpversion) || :
[ "${version_of_cc%%.*}" -ge 16 ] 2>/dev/null || give_up "make dist needs GCC 16 as gcc or in CC, and has found ${version_of_cc:-none}."
indirect='-lzmq -lsodium -lstdc++ -lz -lzstd'

archives=()
for arch in "${@:2}"; do
    case $arch in
    amd64) machine=x86_64 page_bytes=4096 ;;
    arm64) machine=aarch64 page_bytes=65536 ;; # the largest that a kernel may have
    esac
    triplet=$machine-linux-gnu base=build/static/$arch name=consens-$version-linux-$arch
    root=$base/root tree=$base/$name emulator=qemu-$machine compiler="clang-22 --target=$triplet"
    [ "$machine" != "$(uname -m)" ] || emulator='' compiler=${CC:-gcc}
    config/scripts/dist-libraries.sh "$arch" "$triplet" "$compiler" ||
        give_up "make dist could not fetch or build the static libraries (see above). It needs a mirror of Debian."

    # make does not see that a library has changed. -B and -L override the compiler's own libraries, which get no
    # security updates. The linker warns of each function that can load NSS modules, which standalone.c turns off.
    rm -rf "$tree" "$base/objects/consens"
    make install-program B="$base/objects" STATIC="$indirect" LTO=1 CC="$compiler" \
        CPPFLAGS= CFLAGS="--sysroot=$root -g0 -ffunction-sections -fdata-sections" \
        LDFLAGS="-B$root/usr/lib/$triplet -L$root/usr/lib/$triplet -L$root/usr/lib/gcc/$triplet/14 -static-pie \
            -Wl,--gc-sections,-z,common-page-size=$page_bytes,-Map=$base/link.map" \
        DESTDIR= PREFIX=/usr/local TO="$tree" COMPLETER="$emulator $base/objects/consens" -s 2>&1 |
        sed -u '/: in function /d; /in statically linked applications requires at runtime/d; /note: the message above/d'
    "$triplet-strip" --strip-debug "$tree/bin/consens" # the report of a crash needs the symbols
    install -D -m 644 config/systemd/consens.sysusers "$tree/lib/sysusers.d/consens.conf"
    sed 's,/usr/share,/usr/local/share,' config/debian/consens.cfg >"$tree/share/doc/consens/consens.cfg"
    add_licenses "$tree/share/doc/consens/licenses"
    bill_of_materials >"$tree/share/doc/consens/consens.cdx.json"

    # Without entries for directories, unpacking leaves the modes and links of /usr/local as they are.
    (cd "$base" && find "$name" -type f | sort |
        tar -c --format=ustar --owner=root:0 --group=root:0 --mtime="@${SOURCE_DATE_EPOCH:-1767225600}" -T -) |
        gzip -9n >"$tree.tar.gz"
    archives+=("$tree.tar.gz")
done
rm -rf build/dist
mkdir build/dist
mv "${archives[@]}" build/dist
(cd build/dist && sha256sum -- *.tar.gz >SHA256SUMS)
ls build/dist/*

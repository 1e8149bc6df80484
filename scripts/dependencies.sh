# shellcheck shell=bash
# Finds what the scripts need. With apt and root it installs what is missing, and otherwise it names the packages, which
# dependencies.txt lists. A part of lib.sh.
# shellcheck disable=SC2154  # lib.sh sets root and script.

# The columns of dependencies.txt.
readonly probe_column=1 fedora_column=2 arch_column=3 conda_column=4

# Debian's tools of LLVM have their plain names only here.
[[ ! -e /etc/debian_version ]] || PATH=/usr/lib/llvm-22/bin:$PATH

# packages_for CONFIG PART: the Debian packages that building and running this part takes.
packages_for() {
  echo cmake ninja-build g++ libasio-dev libhiredis-dev libabsl-dev libssl-dev \
    libyaml-cpp-dev libcli11-dev nlohmann-json3-dev
  if has_tests "$2" || has_bench "$2"; then echo redis-server; else echo 'redis-server|valkey-server'; fi
  [[ $1 != lint ]] || echo clang-22
  [[ $1 != dev ]] || echo clang-22 lld-22
  [[ ! $1 =~ ^(coverage|.san)$ ]] || echo clang-22 libclang-rt-22-dev llvm-22
  [[ $1 != fuzz* ]] || echo clang-22 libclang-rt-22-dev
  ! has_tests "$2" || echo libgtest-dev libgmock-dev libjemalloc-dev liblua5.1-0-dev pkgconf \
    jq openssl python3 tzdata universal-ctags zsh
  ! has_tests "$2" || [[ $2 == quick ]] || echo "$(boost_package)" libuv1-dev
  if [[ $2 == static ]] || has_interop "$1" "$2"; then echo zlib1g-dev libzstd-dev; fi
  ! has_interop "$1" "$2" || echo busybox-static
  ! has_bench "$2" || echo libbenchmark-dev
  [[ $2 != package ]] || echo dpkg-dev file liblua5.1-0-dev pkgconf
  ! has_bindings "$1" "$2" || echo ca-certificates nodejs npm patchelf python3
  ! has_interop "$1" "$2" || echo python3-{redis,pip,pytest,apscheduler,celery,gunicorn,gevent,eventlet,freezegun,prometheus-client,yaml} mypy
  ! has_interop "$1" "$2" || echo python3-django python3-psycopg2 postgresql
}

# Debian 12's default Boost is too old for holdfast/sync/boost_asio.h. If it is installed, it stays, because the two
# packages conflict. The tests of that header are then skipped.
boost_package() {
  if grep -qsx 'VERSION_CODENAME=bookworm' /etc/os-release; then echo libboost1.81-dev; else echo libboost-dev; fi
}

# need PACKAGE...: installs those that are missing, or names them and exits; silent when none is.
need() {
  local package missing=()
  for package; do is_installed "$package" || is_found "$package" || missing+=("$package"); done
  (( ${#missing[@]} )) || return 0
  if can_install; then
    install_packages "${missing[@]%|*}" && return
  else
    name_packages "${missing[@]}"
  fi
  offer_conda "${missing[@]}"
  exit 1
}

# --- Finding ----------------------------------------------------------------------------------

has_program() { command -v "$1" >/dev/null; }

is_installed() {
  [[ $(dpkg-query -W -f '${db:Status-Status}' "${1%|*}" 2>/dev/null) == installed ]]
}

# Other systems can have dpkg, too, as a tool that manages none of their packages.
has_apt() { has_program apt-get && is_installed dpkg; }

# This does not show whether sudo lets the user run apt, which only an attempt can tell.
can_install() { has_apt && { is_root || has_program sudo; }; }

# Whether the compiler is that of the active conda environment, which ignores the system's headers and libraries.
uses_conda() { [[ -n ${CONDA_PREFIX-} && $(command -v "${CXX:-c++}") == "$CONDA_PREFIX"/* ]]; }

# field_of PACKAGE COLUMN: from dependencies.txt, or `-`.
field_of() {
  local fields
  while read -ra fields; do
    [[ ${fields[0]-} != "$1" ]] || { echo "${fields[$2]}"; return; }
  done <"$root/scripts/dependencies.txt"
  echo -
}

# shellcheck disable=SC2086  # CXX and CXXFLAGS are words.
compiler() { ${CXX:-c++} ${CXXFLAGS-} "$@" 2>&1 </dev/null; }

# Where CMake and the compiler look for headers, one folder on each line.
include_folders() {
  local prefix prefixes
  IFS=: read -ra prefixes <<<"${CMAKE_PREFIX_PATH-}"
  for prefix in "${prefixes[@]}"; do echo "$prefix/include"; done
  if compiler --version >/dev/null; then
    LC_ALL=C compiler -xc++ -E -v - | sed -n '/^#include <...>/,/^End of search/s/^ //p'
  else
    printf '%s\n' /usr/local/include /usr/include
  fi
}

# has_header HEADER [PATTERN]: whether the header exists, with a line that matches.
has_header() {
  local folder
  while read -r folder; do
    ! grep -qs "${2-}" "$folder/$1" || return 0
  done <<<"$(include_folders)"
  # CMake gets a conda environment only if it is needed: many shells have one that is meant for other work.
  [[ -n ${CONDA_PREFIX-} ]] && grep -qs "${2-}" "$CONDA_PREFIX/include/$1" &&
    export CMAKE_PREFIX_PATH=${CMAKE_PREFIX_PATH:+$CMAKE_PREFIX_PATH:}$CONDA_PREFIX
}

# is_found PACKAGE: whether its content is there, wherever that came from.
is_found() {
  local probe name
  probe=$(field_of "$1" "$probe_column")
  name=${probe#*:}
  case $probe in
    program:*) has_program "${name%,*}" || has_program "${name#*,}" ;;
    llvm:*) [[ $("$name" --version 2>/dev/null) =~ (version|LLD)\ ([0-9]+) ]] && (( BASH_REMATCH[2] >= 22 )) ;;
    header:*) has_header "$name" ;;
    file:*) [[ -e $name ]] ;;
    python:*) /usr/bin/python3 -c "import $name" 2>/dev/null ;;
    compiler) compiler --version >/dev/null ;;
    ctags) [[ $(ctags --version 2>/dev/null) == Universal* ]] ;;
    lua)
      for name in lua5.1/lua.h lua-5.1/lua.h lua.h; do
        ! has_header "$name" 'define LUA_VERSION_NUM.*501' || return 0
      done
      return 1 ;;
    sanitizers)
      is_found clang-22 && clang++ -xc++ -fsanitize=address -o /dev/null - <<<'int main() {}' 2>/dev/null ;;
    optional) ! can_install || uses_conda ;;
    *) return 1 ;;
  esac
}

# names_on COLUMN PACKAGE...: their names in this column of dependencies.txt, each only once.
names_on() {
  local package name names=''
  for package in "${@:2}"; do
    name=$(field_of "$package" "$1")
    [[ $name == - || "$names " == *" $name "* ]] || names+=" $name"
  done
  echo "${names# }"
}

# lacking_on COLUMN PACKAGE...: those that have no name in this column.
lacking_on() {
  local package lacking=()
  for package in "${@:2}"; do [[ $(field_of "$package" "$1") != - ]] || lacking+=("$package"); done
  echo "${lacking[*]}"
}

# show_command SYSTEM COLUMN COMMAND PACKAGE...
show_command() {
  local names lacking
  names=$(names_on "$2" "${@:4}")
  lacking=$(lacking_on "$2" "${@:4}")
  if [[ -n $names ]]; then
    say "  $1 $3 $names${lacking:+  # and from elsewhere: $lacking}"
  else
    say "  $1 no package is known for $lacking"
  fi
}

# name_packages PACKAGE...: says how to install them with the system's package manager.
name_packages() {
  if has_apt; then
    say "$script: dependencies are missing, and apt needs root or sudo to install them. As root, run:"
    say "  apt-get install --no-install-recommends ${*%|*}"
  else
    say "$script: these dependencies are missing, by their names on Debian: ${*%|*}"
    say 'Install them, and run the script again:'
    show_command 'Fedora:' "$fedora_column" 'sudo dnf install' "$@"
    show_command 'Arch:  ' "$arch_column" 'sudo pacman -S' "$@"
  fi
  say 'If they are installed in another place, name it in CMAKE_PREFIX_PATH, PATH or CXX.'
}

# conda_packages [PACKAGE...]: these, and all that the README's commands and the C++ guide need. An environment must
# have them all, because its compiler cannot use the system's libraries.
conda_packages() {
  local names
  # shellcheck disable=SC2046  # Packages are words.
  names=$(names_on "$conda_column" make $(packages_for quick quick) "$@")
  [[ $HOSTTYPE != aarch64 ]] || names=${names/linux-64/linux-aarch64}
  echo "$names"
}

# offer_conda [MISSING-PACKAGE...]
offer_conda() {
  local lacking
  lacking=$(lacking_on "$conda_column" "$@")
  say ''
  say "Without root, or if your system's versions are too old, get the compiler and all libraries from conda-forge."
  say 'That is enough for scripts/demo, scripts/test and scripts/build program, but not for the packages.'
  say 'Install micromamba (see docs/install.md), run these commands, and continue in the same shell:'
  say "  micromamba create --yes --name holdfast --override-channels --channel conda-forge $(conda_packages "$@")"
  # shellcheck disable=SC2016  # The user's shell expands it.
  say '  eval "$(micromamba shell hook --shell bash)" && micromamba activate holdfast'
  [[ -z $lacking ]] || say "These must still come from your system: $lacking"
}

# --- Installing with apt ----------------------------------------------------------------------

is_root() { [[ $(id -u) == 0 ]]; }
as_root() { if is_root; then "$@"; else sudo -- "$@"; fi; }

# announce_sudo PURPOSE: to be called before as_root.
announce_sudo() {
  ! is_root || return 0
  has_program sudo || die "root or sudo is needed $1"
  say "Using sudo $1"
}

# Errors show; what apt and dpkg say while all is well does not.
apt_get() {
  as_root env DEBIAN_FRONTEND=noninteractive apt-get -qq -o DPkg::Lock::Timeout=120 "$@" >/dev/null
}

# In a subshell, so that its traps are its own.
install_packages() (
  announce_sudo "to install these packages with apt-get, without starting their services: $*"
  as_root true || die "could not use sudo to install: $*"
  say "Installing packages, which may take a minute: $*"
  apt_get update || say "The package lists could not be renewed; trying with the old ones."
  keep_services_down || exit
  apt_get install -y --no-install-recommends "$@" || die "could not install: $*"
  # A machine that ran no Redis does not begin to, at its next boot either.
  if [[ " $* " == *" redis-server "* && -d /run/systemd/system ]]; then
    as_root systemctl disable --quiet redis-server
  fi
)

# Debian starts a service when it installs its package, unless this file forbids it.
keep_services_down() {
  [[ ! -e /usr/sbin/policy-rc.d ]] || return 0
  trap 'as_root rm -f /usr/sbin/policy-rc.d' EXIT
  trap 'exit 130' INT TERM HUP
  printf '#!/bin/sh\nexit 101\n' | as_root tee /usr/sbin/policy-rc.d >/dev/null
  as_root chmod 755 /usr/sbin/policy-rc.d
}

# --- Unpacking without installing -------------------------------------------------------------

os_release() { sed -n "s/^$1=//p" /etc/os-release | tr -d '"'; }

# mirror_of SUITE: the mirror from which the host gets it.
mirror_of() {
  # shellcheck disable=SC2016  # apt's own variables.
  apt-get indextargets --no-release-info --format '$(RELEASE) $(COMPONENT) $(SITE)' 'Created-By: Packages' |
    sed -n "s/^$1 main //p" | sort -u | head -n 1 | grep . || { say "apt knows no mirror of the suite '$1'"; return 1; }
}

# sources_list: this release with its updates, on the mirrors that the host uses. With backports=1, also its backports.
sources_list() {
  local id suite mirror security source components=main
  id=$(os_release ID) suite=$(os_release VERSION_CODENAME)
  mirror=$(mirror_of "$suite") || return
  local sources=("$mirror $suite"{,-updates} ${backports:+"$mirror $suite-backports"})
  if security=$(mirror_of "$suite-security"); then sources+=("$security $suite-security"); fi
  [[ $id != ubuntu ]] || components+=' universe'
  for source in "${sources[@]}"; do
    printf '%s\n' deb{,-src}" [signed-by=/usr/share/keyrings/$id-archive-keyring.gpg] $source $components"
  done
}

# private_apt STATE ARCHITECTURE APT-ARGUMENT...: runs apt-get with its lists and downloads in the folder STATE, as if
# nothing were installed. The host's packages and their lists stay as they are.
private_apt() {
  local apt=(apt-get -qq -o "Dir::Etc::sourcelist=$1/sources.list" -o Dir::Etc::sourceparts=/dev/null
    -o "Dir::State::Lists=$1/lists" -o Dir::State::status=/dev/null -o "Dir::Cache=$1" -o APT::Install-Recommends=false
    -o "APT::Architecture=$2" -o "APT::Architectures=$2" -o Acquire::Languages=none
    -o Debug::NoLocking=true -o "APT::Sandbox::User=$(id -un)")
  if [[ ! -d $1/lists ]]; then
    mkdir -p "$1"/{lists,archives}/partial && sources_list >"$1/sources.list" || return
    "${apt[@]}" update --error-on=any || return
  fi
  "${apt[@]}" "${@:3}"
}

# unpack_packages DIR ARCHITECTURE APT-ARGUMENT...: unpacks into DIR what apt-get downloads with these arguments.
# DIR exists only once it is complete.
unpack_packages() (
  dir=$1 new=$1.new
  rm -rf "$dir" "$new"
  mkdir -p "$new"/{apt/archives,root/usr/lib} && cd "$new/apt/archives" || exit
  ln -s usr/lib "$new/root/lib"
  private_apt "$new/apt" "${@:2}" || exit
  for package in *.deb; do
    dpkg-deb --fsys-tarfile "$package" | tar -x --keep-directory-symlink -C "$new/root" || exit
    dpkg-deb --show "$package" >>"$new/root/versions.txt"
  done
  # Absolute links would lead to the host's files.
  find "$new/root" -lname '/*' | while read -r link; do ln -sfnr "$new/root$(readlink "$link")" "$link"; done
  cd / && mv "$new/root" "$dir" && rm -rf "$new"
)

# download_source DIR SOURCE-PACKAGE APT-OPTION...
download_source() (
  mkdir -p "$1" && cd "$1" || exit
  private_apt "$1/apt" "$(dpkg --print-architecture)" source --download-only "${@:2}"
)

# unpack_upstream_source DIR SOURCE-PACKAGE: into DIR/SOURCE-PACKAGE, without the distribution's patches.
unpack_upstream_source() {
  quietly download_source "$1" "$2" --tar-only
  mkdir "$1/$2"
  tar -xf "$1/$2"_*.orig.tar.?z --strip-components=1 -C "$1/$2"
}

# unpack_sources DIR SOURCE-PACKAGE...: into DIR/SOURCE-PACKAGE, with the distribution's patches.
unpack_sources() {
  local package
  need dpkg-dev
  for package in "${@:2}"; do
    quietly download_source "$1" "$package"
    quietly dpkg-source --extract "$1/$package"_*.dsc "$1/$package"
  done
}

# zig_program: the path of the installed zig 0.15, or else of one from conda-forge in build/.
zig_program() {
  local dir=$root/build/zig
  [[ $(zig version 2>/dev/null) != 0.15.* ]] || { command -v zig; return; }
  if [[ ! -x $dir/bin/zig ]]; then
    has_program micromamba || die 'the files for musl need zig 0.15: install it, or micromamba, or pass --no-musl'
    say 'Installing zig into build/zig'
    quietly micromamba create --yes --prefix "$dir" --override-channels --channel conda-forge 'zig=0.15'
  fi
  echo "$dir/bin/zig"
}

# valkey_program: the path of the installed Valkey, or else of one that is unpacked into build/.
valkey_program() {
  local dir=$root/build/valkey way_out='install it, or name its path in HOLDFAST_TEST_SERVER'
  ! command -v valkey-server || return 0
  if [[ ! -x $dir/usr/bin/valkey-server ]]; then
    has_apt || die "valkey-server is missing (valkey on Fedora and Arch, valkey-server on conda-forge): $way_out"
    say 'Unpacking Valkey into build/valkey'
    backports=1 unpack_packages "$dir" "$(dpkg --print-architecture)" download valkey-server valkey-tools >&2 ||
      die "could not get the packages of Valkey: $way_out"
  fi
  echo "$dir/usr/bin/valkey-server"
}

# promtool_program: prints its path. It and prometheus are unpacked and not installed, because that brings a service.
promtool_program() {
  local dir=$root/build/promtool prometheus_packages=(prometheus)
  ! { command -v prometheus >/dev/null && command -v promtool; } || return 0
  if [[ ! -x $dir/usr/bin/promtool || ! -x $dir/usr/bin/prometheus ]]; then
    has_apt || die 'prometheus or promtool is missing: install Prometheus'
    [[ -z $(apt-cache show promtool 2>/dev/null) ]] || prometheus_packages+=(promtool)
    say 'Unpacking Prometheus into build/promtool'
    unpack_packages "$dir" "$(dpkg --print-architecture)" download "${prometheus_packages[@]}" >&2 ||
      die "could not get ${prometheus_packages[*]}: install Prometheus"
  fi
  echo "$dir/usr/bin/promtool"
}

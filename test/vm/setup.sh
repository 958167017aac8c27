# What run and arm64/run share. The client is installed in $directory.
shopt -s inherit_errexit

# Nested KVM can be slower than emulation, or hang.
accelerator=${VM_ACCEL:-$([ -e /dev/kvm ] && ! grep -qw hypervisor /proc/cpuinfo && echo kvm || echo tcg)}

# Prefers the oldest supported version, which test/install-programs installs.
find_node_20() {
  local node
  for node in $(find /var/cache/tallship-test -path '*/bin/node' 2>/dev/null) $(type -aP node); do
    [[ $("$node" --version) != v20.* ]] || { readlink -f "$node"; return; }
  done
  echo "the client needs Node.js 20: run test/install-programs, or put it on PATH" >&2
  return 1
}

# The installation runs outside the namespace, because npm downloads the hosts' Node.js as a dependency.
install_client() (
  client_node=$(find_node_20)
  rm -rf "$directory/client" && mkdir -p "$directory/client/bin"
  ln -s "$client_node" "$directory/client/bin/node"
  PATH=$directory/client/bin:$PATH
  package=$(npm pack --silent --pack-destination "$directory/client")
  npm install --global --prefix "$directory/client" --prefer-offline --no-audit --no-fund "$directory/client/$package"
)

install_missing() { dpkg -s "$@" >/dev/null 2>&1 || DEBIAN_FRONTEND=noninteractive apt-get -qy install --no-install-recommends "$@"; }

#!/usr/bin/env bash
# build-image.sh DIRECTORY: builds a disk with Debian 13 for arm64, and puts its kernel, its initrd and BusyBox beside it. Needs root.
#
# This machine only downloads and extracts the packages. Their scripts run in a VM, so no binfmt handler is needed.
# Tallship's dependencies are not installed. The installer gets them from a local apt repository.
set -euo pipefail
image=$(realpath -m "$1").new
here=$(dirname "$(readlink -f "$0")")
root=$image/root
system='systemd-sysv udev dbus kmod apparmor openssh-server sudo iproute2 procps'
dependencies=$(awk '$1 == "host" { print $2 }' "$here/../../../deploy/packages" | xargs)
mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Created-By: Packages' 'Label: Debian' | sed -n 1p)
[ -n "$mirror" ] || { echo "no Debian mirror found: run apt-get update first" >&2; exit 1; }

rm -rf --one-file-system "$image"
mkdir -p "$image"/{downloads/partial,initramfs/{dev,root}}
download="APT_CONFIG=\$MMDEBSTRAP_APT_CONFIG apt-get -qy install --download-only -o Dir::Cache::archives"
mmdebstrap --variant=extract --architectures=arm64 --include='?essential' --include=mawk,apt \
  --dpkgopt=force-unsafe-io --dpkgopt=path-exclude=/usr/share/{doc,locale}/'*' \
  --aptopt='Acquire::Check-Valid-Until "false"' --aptopt='Acquire::Check-Date "false"' \
  --extract-hook="mkdir -p $root/srv/base $root/srv/packages/partial && cp $root/var/cache/apt/archives/*.deb $root/srv/base" \
  --extract-hook="$download=$root/srv/packages $system $dependencies" \
  --extract-hook="$download=$image/downloads linux-image-cloud-arm64 busybox-static" \
  trixie "$root" "$mirror"

# Decompressing is slow to emulate.
for file in "$root"/srv/{base,packages}/*.deb; do
  dpkg-deb --raw-extract "$file" "$image/tree" && rm "$file"
  dpkg-deb -Znone --nocheck --build "$image/tree" "${file/\%3a/-}" >/dev/null
  rm -r "$image/tree"
done
(cd "$root/srv/packages" && apt-ftparchive packages . >Packages)
echo 'deb [trusted=yes] file:/srv/packages ./' >"$root/etc/apt/sources.list"

dpkg-deb --fsys-tarfile "$image"/downloads/linux-image-[0-9]*.deb | tar -xC "$root" --keep-directory-symlink
dpkg-deb --fsys-tarfile "$image"/downloads/busybox-static_*.deb | tar -xC "$image" --strip-components 3 ./usr/bin/busybox
kernel=$(ls "$root/usr/lib/modules")
depmod -b "$root" "$kernel"
cp "$root/boot/vmlinuz-$kernel" "$image/vmlinuz"
(
  cd "$image/initramfs"
  cp ../busybox .
  echo '#!/busybox sh' >init && chmod +x init
  for module in $(modprobe -d "$root" -S "$kernel" --show-depends -a virtio_pci virtio_blk ext4 | awk '$1 == "insmod" && !seen[$2]++ { print $2 }'); do
    xz -dc "$module" >"$(basename "$module" .xz)"
    echo "/busybox insmod /$(basename "$module" .xz)" >>init
  done
  printf '/busybox mount -t %s\n' 'devtmpfs dev /dev' 'ext4 /dev/vda /root' 'devtmpfs dev /root/dev' >>init
  echo 'exec /busybox switch_root /root "${program:-/sbin/init}"' >>init
  find . | cpio --quiet -oH newc >../initrd
)

printf '#!/bin/sh\nexit 101\n' >"$root/usr/sbin/policy-rc.d"
cat >"$root/second-stage" <<END
#!/bin/sh -e
export PATH=/usr/sbin:/usr/bin DEBIAN_FRONTEND=noninteractive
/srv/base/busybox mount -t proc proc /proc
dpkg --install --force-depends /srv/base/*.deb
apt-get -q update
# The package would also generate an RSA key, which is slow to emulate.
mkdir -p /etc/ssh && touch /etc/ssh/ssh_host_rsa_key
apt-get -qy install --no-install-recommends $system
useradd -ms /bin/bash admin
echo 'admin ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/admin
printf '%s\n' 'KexAlgorithms curve25519-sha256' 'LoginGraceTime 0' 'HostKey /etc/ssh/ssh_host_ed25519_key' >/etc/ssh/sshd_config.d/emulation.conf
sed -i /pam_motd/d /etc/pam.d/sshd
systemctl enable systemd-networkd
systemctl mask apt-daily.timer apt-daily-upgrade.timer dpkg-db-backup.timer fstrim.timer
touch /etc/.updated /var/.updated
rm -r /usr/sbin/policy-rc.d /srv/base /second-stage
sync
echo 'the second stage has ended'
END
chmod +x "$root/second-stage" "$root/usr/sbin/policy-rc.d"
cp "$image/busybox" "$root/srv/base"
mkfs.ext4 -qd "$root" "$image/disk" 10G
# The kernel panics when the script ends, which stops QEMU.
timeout 2h "$here/boot" "$image" "$image/disk" program=/second-stage -no-reboot -serial "file:$image/log"
grep -q 'the second stage has ended' "$image/log" || { tail -n 50 "$image/log" >&2; exit 1; }
e2fsck -p "$image/disk" || [ $? = 1 ]
rm -rf --one-file-system "$root" "$image"/{downloads,initramfs}
mv "$image" "${image%.new}"

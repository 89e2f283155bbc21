# Packages a binary that is already built. build.sh defines the macros ringmain_*, and provides the included files.

# The program stays as it is in the tarball, with the line tables that resolve a backtrace.
%global __os_install_post %{nil}
%global debug_package %{nil}
%global _build_id_links none
%global _binary_payload w6.gzdio
%global _binary_filedigest_algorithm 8
%global use_source_date_epoch_as_buildtime 1
%global clamp_mtime_to_source_date_epoch 1
%global _buildhost localhost

Name: ringmain
Version: %{ringmain_version}
Release: 1
Summary: Kafka-compatible message broker for NVMe servers
License: Apache-2.0 AND BSD-2-Clause AND BSD-3-Clause AND MIT AND blessing
# rpmbuild adds the libraries that are linked. Those that are loaded on demand are named by their sonames, because
# libcurl and libcurl-minimal conflict, and either will do.
Requires: systemd, numactl, libnuma.so.1()(64bit), /usr/bin/kill
Requires(pre): systemd, coreutils
Requires(post): coreutils, findutils, sed
Requires(preun): systemd, coreutils
Recommends: ca-certificates, libcurl.so.4()(64bit), libedit.so.0()(64bit)
Recommends: libgssapi_krb5.so.2()(64bit), libyaml-0.so.2()(64bit)

%description
Ringmain speaks Apache Kafka's protocol and uses its on-disk format, so
unchanged Kafka clients and tools work with it. It runs one thread per core
on io_uring, or on epoll where io_uring is not available.

This package has the broker, its command-line tools, systemd units, kernel
tuning profiles, Prometheus alert rules and a Grafana dashboard.

%install
cd '%{ringmain_source}'
DESTDIR='%{buildroot}' PREFIX=/usr UNITDIR=/usr/lib/systemd/system tuning/install.sh install '%{ringmain_binary}'
gzip -9n '%{buildroot}'/usr/share/man/man?/*
install -D -m 644 -t '%{buildroot}/usr/share/licenses/ringmain' LICENSE NOTICE
install -D -t '%{buildroot}/etc/ringmain' tuning/ringmain.properties
install -d '%{buildroot}/etc/ringmain/mirrors'

# The files below /etc need the group before they are unpacked.
%pre
systemd-sysusers --replace=/usr/lib/sysusers.d/ringmain.conf - <<'END'
%include %{_topdir}/ringmain.sysusers
END

# A first start would format the log directory for a single node, so no unit is enabled, whatever the presets say.
# A removal has renamed an edited configuration. Without it the old data would be served with the defaults.
%post
%include %{_topdir}/scriptlets
config=/etc/ringmain/ringmain.properties
if [ "$1" -eq 1 ]; then
    if [ -e $config.rpmsave ] && [ "$(cat $config)" = "$(cat /usr/share/ringmain/ringmain.properties)" ]; then
        mv $config.rpmsave $config && echo "$config has been restored from $config.rpmsave."
    else
        print_first_steps
    fi
fi
restrict_configurations

# By now the old package's files are gone, and the libraries of the same transaction are in place.
%posttrans
%include %{_topdir}/scriptlets
restart_services systemctl

%preun
%include %{_topdir}/scriptlets
if [ "$1" -eq 0 ]; then
    stop_services systemctl
    systemctl --quiet --no-reload disable ringmain.service ringmain@.service ringmain-mirror@.service ringmain-tune.service || true
fi

# The log directories and the user that owns them are never removed.
%postun
if [ "$1" -eq 0 ]; then
    [ ! -d /run/systemd/system ] || systemctl --system daemon-reload || true
    echo "Ringmain's data (by default in /var/lib/ringmain) and the user ringmain have been kept."
fi

%files
%dir /etc/ringmain
%config(noreplace) %attr(0640, root, ringmain) /etc/ringmain/ringmain.properties
%dir %attr(0750, root, ringmain) /etc/ringmain/mirrors
/usr/bin/ringmain
/usr/lib/systemd/system/ringmain*
/usr/lib/sysusers.d/ringmain.conf
/usr/share/bash-completion/completions/ringmain
/usr/share/ringmain
%doc /usr/share/doc/ringmain
%doc /usr/share/man/man?/ringmain*
%license /usr/share/licenses/ringmain

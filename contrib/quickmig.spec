# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
#
# For Fedora, RHEL 9 and 10 and their rebuilds, SLES 16 and openSUSE:
#   git archive --prefix=quickmig-0.6.0/ -o quickmig-0.6.0.tar.gz HEAD
#   rpmbuild -ba --define "_sourcedir $PWD" contrib/quickmig.spec
# RHEL has no libiscsi: there it is built in, from its own release.

%if 0%{?rhel} >= 9
%bcond_without bundled_libiscsi
%else
%bcond_with bundled_libiscsi
%endif
%global libiscsi 1.20.0
%global ocfdir %{_prefix}/lib/ocf/resource.d

Name:           quickmig
Version:        0.6.0
Release:        1%{?dist}
Summary:        Highly available virtual machines with fast moves
License:        LGPL-2.1-or-later
Source0:        %{name}-%{version}.tar.gz
%if %{with bundled_libiscsi}
Source1:        https://github.com/sahlberg/libiscsi/archive/%{libiscsi}/libiscsi-%{libiscsi}.tar.gz
Provides:       bundled(libiscsi) = %{libiscsi}
%endif

BuildRequires:  autoconf >= 2.69
BuildRequires:  automake >= 1.16
BuildRequires:  gcc >= 16
BuildRequires:  glibc-devel >= 2.34
BuildRequires:  librados-devel
BuildRequires:  librbd-devel
BuildRequires:  libtool
BuildRequires:  make
BuildRequires:  pkgconfig(cmocka) >= 1.1
BuildRequires:  pkgconfig(glib-2.0) >= 2.68
BuildRequires:  pkgconfig(json-glib-1.0)
BuildRequires:  pkgconfig(libcap-ng)
BuildRequires:  pkgconfig(libcmap)
BuildRequires:  pkgconfig(libcpg)
BuildRequires:  pkgconfig(libcrypto) >= 3.0
%if %{without bundled_libiscsi}
BuildRequires:  pkgconfig(libiscsi) >= 1.19
%endif
BuildRequires:  pkgconfig(liblz4)
BuildRequires:  pkgconfig(libzstd)
BuildRequires:  pkgconfig(libquorum)
BuildRequires:  pkgconfig(libseccomp) >= 2.5
BuildRequires:  pkgconfig(libtirpc)
BuildRequires:  pkgconfig(libvirt) >= 8.2
BuildRequires:  pkgconfig(libxml-2.0)
BuildRequires:  pkgconfig(pacemaker)
BuildRequires:  pkgconfig(uuid)
BuildRequires:  rpcgen
BuildRequires:  systemd-rpm-macros
Requires:       corosync
Requires:       libvirt-daemon-driver-qemu
Requires:       logrotate
Requires:       pacemaker
Requires:       resource-agents
%if 0%{?suse_version}
Requires(post): shadow
Recommends:     crmsh
%else
Requires(post): shadow-utils
Recommends:     pcs
%endif

%description
quickmig runs QEMU/KVM virtual machines of libvirt in a Corosync/Pacemaker
cluster, on shared storage. A running machine moves to another host
within a pause of tens of milliseconds. When a host dies its machines are
booted elsewhere, while the storage refuses what the dead host still writes.

%package -n libquickmig0
Summary:        Vaults of highly available virtual machines

%description -n libquickmig0
Reads the vaults in which quickmig keeps each virtual machine's definition,
state and saved memory.

%package devel
Summary:        Development files of libquickmig
Requires:       libquickmig0%{?_isa} = %{version}-%{release}

%description devel
What programs need that are built with libquickmig.

%package ansible
Summary:        Ansible playbooks for quickmig clusters
BuildArch:      noarch
Requires:       ansible-core >= 2.14

%description ansible
The collection quickmig.cluster, which sets up and updates a cluster of Debian
hosts.

%package doc
Summary:        Documentation of quickmig
BuildArch:      noarch

%description doc
The tutorial, the reference pages, and example configurations for crmsh and
pcs.

%prep
%setup -q %{?with_bundled_libiscsi:-a 1}

%build
%if %{with bundled_libiscsi}
cd libiscsi-%{libiscsi}
./autogen.sh
# It would use libgcrypt and RDMA wherever their headers happen to be installed.
%configure --disable-shared --enable-static --with-pic --disable-werror \
    --disable-manpages --disable-test-tool --disable-examples \
    ac_cv_lib_gcrypt_gcry_control=no libiscsi_cv_HAVE_LINUX_ISER=no
%make_build -C lib
# The headers are included as <iscsi/iscsi.h>, as if they were installed.
mkdir -p staged/iscsi
cp include/iscsi.h include/scsi-lowlevel.h staged/iscsi
# libtool passes -l on to the programs, but not the path of an archive.
cp lib/.libs/libiscsi.a staged
cd ..
export LIBISCSI_CFLAGS="-I$PWD/libiscsi-%{libiscsi}/staged"
export LIBISCSI_LIBS="-L$PWD/libiscsi-%{libiscsi}/staged -liscsi"
%endif
./autogen.sh
mkdir build
cd build
%global _configure ../configure
%configure runstatedir=%{_rundir} --with-ocfdir=%{ocfdir} \
    --with-systemdsystemunitdir=%{_unitdir}
%make_build

%install
%make_install -C build
rm -f %{buildroot}%{_libdir}/libquickmig.la
%if ! 0%{?suse_version}
rm -r %{buildroot}%{_sysconfdir}/apparmor.d
%endif

%post
%{_libexecdir}/quickmig/set-up || :

%preun
# Without its agents Pacemaker could not stop what runs here, and would have this
# node fenced.
if [ $1 -eq 0 ] && grep -qs '^resource=' %{_rundir}/quickmig/local/*; then
    echo "quickmig: VMs run here for the cluster; first: systemctl stop pacemaker" >&2
    exit 1
fi

%post -n libquickmig0 -p /sbin/ldconfig
%postun -n libquickmig0 -p /sbin/ldconfig

%files
%license COPYING
%doc NEWS.md
%{_sbindir}/quickmig
%{_sbindir}/quickmigd
%{_libexecdir}/quickmig
%{ocfdir}/quickmig
%{_unitdir}/quickmigd.service
%{_unitdir}/quickmig-backup.service
%{_unitdir}/quickmig-backup.timer
%dir %{_unitdir}/*.d
%{_unitdir}/*.d/quickmig.conf
%{_sysusersdir}/quickmig.conf
%{_tmpfilesdir}/quickmig.conf
%{_datadir}/bash-completion/completions/quickmig
%{_datadir}/quickmig
%{_mandir}/man*/*
%config(noreplace) %{_sysconfdir}/logrotate.d/quickmig
%dir %{_sysconfdir}/libvirt/hooks
%dir %{_sysconfdir}/libvirt/hooks/qemu.d
%config %{_sysconfdir}/libvirt/hooks/qemu.d/quickmig
%if 0%{?suse_version}
%dir %{_sysconfdir}/apparmor.d
%dir %{_sysconfdir}/apparmor.d/abstractions
%dir %{_sysconfdir}/apparmor.d/abstractions/libvirt-qemu.d
%config(noreplace) %{_sysconfdir}/apparmor.d/abstractions/libvirt-qemu.d/quickmig
%endif
%dir %attr(0700,root,root) %{_localstatedir}/log/quickmig

%files -n libquickmig0
%license COPYING
%{_libdir}/libquickmig.so.0*

%files devel
%{_includedir}/quickmig
%{_libdir}/libquickmig.so
%{_libdir}/pkgconfig/quickmig.pc

%files ansible
%license COPYING
%{_datadir}/ansible/collections/ansible_collections/quickmig

%files doc
%license COPYING
%doc README.md examples/cluster.crm examples/cluster.pcs.sh examples/one-line.crm examples/vm.xml
%{_docdir}/quickmig/guides
%{_docdir}/quickmig/internals
%{_docdir}/quickmig/reference

%changelog
* Sat Jan 09 2027 quickmig authors <authors@quickmig.invalid> - 0.6.0-1
- See NEWS.md.

* Mon Jan 04 2027 quickmig authors <authors@quickmig.invalid> - 0.5.0-1
- See NEWS.md.

* Sat Jan 02 2027 quickmig authors <authors@quickmig.invalid> - 0.4.0-1
- See NEWS.md.

* Thu Dec 31 2026 quickmig authors <authors@quickmig.invalid> - 0.3.0-1
- See NEWS.md.

* Fri Dec 25 2026 quickmig authors <authors@quickmig.invalid> - 0.2.0-1
- See NEWS.md.

* Tue Dec 22 2026 quickmig authors <authors@quickmig.invalid> - 0.1.0-1
- First packages

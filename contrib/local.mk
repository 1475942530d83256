# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# What the system needs to know of us: systemd, AppArmor, libvirt, logrotate; and
# what a host needs besides files.

EXTRA_DIST += \
	contrib/libvirt-hook.in \
	contrib/quickmig-backup.service.in \
	contrib/quickmig.apparmor.in \
	contrib/quickmig.logrotate.in \
	contrib/quickmig.spec \
	contrib/quickmig.sysusers \
	contrib/quickmig.tmpfiles.in \
	contrib/set-up.in \
	$(NULL)

logdir = $(localstatedir)/log/quickmig
logrotatedir = $(sysconfdir)/logrotate.d
apparmordir = $(sysconfdir)/apparmor.d/abstractions/libvirt-qemu.d
libvirthooksdir = $(sysconfdir)/libvirt/hooks/qemu.d
sysusersdir = $(prefix)/lib/sysusers.d
tmpfilesdir = $(prefix)/lib/tmpfiles.d
# [@]: configure would put its own value there, in this file.
substitute_dirs = \
	sed 's|@logdir[@]|$(logdir)|g; s|@runstatedir[@]|$(runstatedir)|g; \
	    s|@sysconfdir[@]|$(sysconfdir)|g; s|@ocfdir[@]|$(ocfdir)|g; \
	    s|@localstatedir[@]|$(localstatedir)|g'

if WITH_SYSTEMD
orderdir = $(systemdsystemunitdir)/resource-agents-deps.target.d
dist_order_DATA = contrib/resource-agents-deps.target.d/quickmig.conf
backupunitdir = $(systemdsystemunitdir)
backupunit_DATA = contrib/quickmig-backup.service
dist_backupunit_DATA = contrib/quickmig-backup.timer
endif

CLEANFILES += contrib/quickmig-backup.service
contrib/quickmig-backup.service: contrib/quickmig-backup.service.in Makefile
	$(AM_V_GEN)$(MKDIR_P) contrib && \
	sed 's|@sbindir[@]|$(sbindir)|' \
	    $(srcdir)/contrib/quickmig-backup.service.in > $@

dist_helper_SCRIPTS = contrib/qemu-nbd
helper_SCRIPTS = contrib/set-up
CLEANFILES += contrib/set-up
contrib/set-up: contrib/set-up.in Makefile
	$(AM_V_GEN)$(MKDIR_P) contrib && \
	$(substitute_dirs) $(srcdir)/contrib/set-up.in > $@ && chmod +x $@

# Only root may read the log.
install-data-hook:
	$(INSTALL) -d -m 700 "$(DESTDIR)$(logdir)"
	$(MKDIR_P) "$(DESTDIR)$(logrotatedir)" "$(DESTDIR)$(apparmordir)"
	$(substitute_dirs) $(srcdir)/contrib/quickmig.logrotate.in \
		> "$(DESTDIR)$(logrotatedir)/quickmig"
	$(substitute_dirs) $(srcdir)/contrib/quickmig.apparmor.in \
		> "$(DESTDIR)$(apparmordir)/quickmig"
	$(MKDIR_P) "$(DESTDIR)$(libvirthooksdir)"
	$(substitute_dirs) $(srcdir)/contrib/libvirt-hook.in \
		> "$(DESTDIR)$(libvirthooksdir)/quickmig"
	chmod 755 "$(DESTDIR)$(libvirthooksdir)/quickmig"
if WITH_SYSTEMD
	$(MKDIR_P) "$(DESTDIR)$(tmpfilesdir)"
	$(substitute_dirs) $(srcdir)/contrib/quickmig.tmpfiles.in \
		> "$(DESTDIR)$(tmpfilesdir)/quickmig.conf"
	$(MKDIR_P) "$(DESTDIR)$(sysusersdir)"
	$(INSTALL_DATA) $(srcdir)/contrib/quickmig.sysusers \
		"$(DESTDIR)$(sysusersdir)/quickmig.conf"
endif
	test -n "$(DESTDIR)" || test "$(sysconfdir)" != /etc || \
		$(SHELL) contrib/set-up

# A log that was written stays, and so do the user and the initiator name.
uninstall-hook:
	rm -f "$(DESTDIR)$(logrotatedir)/quickmig" \
		"$(DESTDIR)$(apparmordir)/quickmig" \
		"$(DESTDIR)$(libvirthooksdir)/quickmig" \
		"$(DESTDIR)$(sysusersdir)/quickmig.conf" \
		"$(DESTDIR)$(tmpfilesdir)/quickmig.conf"
	-rmdir "$(DESTDIR)$(logdir)" 2>/dev/null

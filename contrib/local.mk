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
stoptimedir = $(systemdsystemunitdir)/pacemaker.service.d
dist_stoptime_DATA = contrib/pacemaker.service.d/quickmig.conf
rebootdir = $(systemdsystemunitdir)/reboot.target.d
dist_reboot_DATA = contrib/reboot.target.d/quickmig.conf
poweroffdir = $(systemdsystemunitdir)/poweroff.target.d
poweroff_DATA = $(dist_reboot_DATA)
backupunitdir = $(systemdsystemunitdir)
backupunit_DATA = contrib/quickmig-backup.service
dist_backupunit_DATA = contrib/quickmig-backup.timer
endif

CLEANFILES += contrib/quickmig-backup.service
contrib/quickmig-backup.service: contrib/quickmig-backup.service.in Makefile
	$(AM_V_GEN)$(MKDIR_P) contrib && \
	sed 's|@sbindir[@]|$(sbindir)|' \
	    $(srcdir)/contrib/quickmig-backup.service.in > $@

dist_pkgdata_DATA = contrib/prometheus-rules.yml

dist_helper_SCRIPTS = contrib/nbdinfo contrib/qemu-nbd
helper_SCRIPTS = contrib/set-up
CLEANFILES += contrib/set-up
contrib/set-up: contrib/set-up.in Makefile
	$(AM_V_GEN)$(MKDIR_P) contrib && \
	$(substitute_dirs) $(srcdir)/contrib/set-up.in > $@ && chmod +x $@

# doctor restores a deleted hook from this copy.
pkgdata_SCRIPTS = contrib/libvirt-hook
CLEANFILES += contrib/libvirt-hook
contrib/libvirt-hook: contrib/libvirt-hook.in Makefile
	$(AM_V_GEN)$(MKDIR_P) contrib && \
	$(substitute_dirs) $(srcdir)/contrib/libvirt-hook.in > $@

# Only root may read the log.
install-data-hook: install-collection contrib/libvirt-hook
	$(INSTALL) -d -m 700 "$(DESTDIR)$(logdir)"
	$(MKDIR_P) "$(DESTDIR)$(logrotatedir)" "$(DESTDIR)$(apparmordir)"
	$(substitute_dirs) $(srcdir)/contrib/quickmig.logrotate.in \
		> "$(DESTDIR)$(logrotatedir)/quickmig"
	$(substitute_dirs) $(srcdir)/contrib/quickmig.apparmor.in \
		> "$(DESTDIR)$(apparmordir)/quickmig"
	$(MKDIR_P) "$(DESTDIR)$(libvirthooksdir)"
	$(INSTALL_SCRIPT) contrib/libvirt-hook "$(DESTDIR)$(libvirthooksdir)/quickmig"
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
uninstall-hook: uninstall-collection
	rm -f "$(DESTDIR)$(logrotatedir)/quickmig" \
		"$(DESTDIR)$(apparmordir)/quickmig" \
		"$(DESTDIR)$(libvirthooksdir)/quickmig" \
		"$(DESTDIR)$(sysusersdir)/quickmig.conf" \
		"$(DESTDIR)$(tmpfilesdir)/quickmig.conf"
	-rmdir "$(DESTDIR)$(logdir)" 2>/dev/null

# The Ansible collection, where ansible-core looks for it.
collectiondir = $(datadir)/ansible/collections/ansible_collections/quickmig/cluster
collection_files = \
	contrib/ansible/README.md \
	contrib/ansible/galaxy.yml \
	contrib/ansible/inventory.yml \
	contrib/ansible/meta/runtime.yml \
	contrib/ansible/playbooks/setup.yml \
	contrib/ansible/playbooks/update.yml \
	contrib/ansible/plugins/modules/node_facts.py \
	contrib/ansible/roles/quickmig/defaults/main.yml \
	contrib/ansible/roles/quickmig/handlers/main.yml \
	contrib/ansible/roles/quickmig/tasks/bridge.yml \
	contrib/ansible/roles/quickmig/tasks/ceph.yml \
	contrib/ansible/roles/quickmig/tasks/check.yml \
	contrib/ansible/roles/quickmig/tasks/cluster.yml \
	contrib/ansible/roles/quickmig/tasks/default-network.yml \
	contrib/ansible/roles/quickmig/tasks/directory.yml \
	contrib/ansible/roles/quickmig/tasks/doctor.yml \
	contrib/ansible/roles/quickmig/tasks/drain.yml \
	contrib/ansible/roles/quickmig/tasks/empty.yml \
	contrib/ansible/roles/quickmig/tasks/fence-test.yml \
	contrib/ansible/roles/quickmig/tasks/fencing.yml \
	contrib/ansible/roles/quickmig/tasks/main.yml \
	contrib/ansible/roles/quickmig/tasks/migration.yml \
	contrib/ansible/roles/quickmig/tasks/nfs.yml \
	contrib/ansible/roles/quickmig/tasks/node.yml \
	contrib/ansible/roles/quickmig/tasks/online.yml \
	contrib/ansible/roles/quickmig/tasks/package-files.yml \
	contrib/ansible/roles/quickmig/tasks/packages.yml \
	contrib/ansible/roles/quickmig/tasks/pcs.yml \
	contrib/ansible/roles/quickmig/tasks/peers.yml \
	contrib/ansible/roles/quickmig/tasks/restart.yml \
	contrib/ansible/roles/quickmig/tasks/sbd.yml \
	contrib/ansible/roles/quickmig/tasks/update-node.yml \
	contrib/ansible/roles/quickmig/tasks/update.yml \
	contrib/ansible/roles/quickmig/tasks/upgrade.yml \
	contrib/ansible/roles/quickmig/tasks/watchdog-choice.yml \
	contrib/ansible/roles/quickmig/tasks/watchdog.yml \
	contrib/ansible/roles/quickmig/vars/main.yml \
	$(NULL)
EXTRA_DIST += $(collection_files)

.PHONY: install-collection uninstall-collection
install-collection:
	for file in $(collection_files); do \
	    to="$(DESTDIR)$(collectiondir)/$${file#*/*/}"; \
	    $(MKDIR_P) "$${to%/*}" && $(INSTALL_DATA) $(srcdir)/$$file "$$to" || exit; \
	done

uninstall-collection:
	for file in $(collection_files); do \
	    rm -f "$(DESTDIR)$(collectiondir)/$${file#*/*/}"; \
	done

# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
# Manual pages are written by hand; the agent's is made from its meta-data and
# kept in git, so that a build needs no xsltproc.

dist_man_MANS = \
	doc/ocf_quickmig_Node.7 \
	doc/ocf_quickmig_VirtualMachine.7 \
	doc/quickmig-gate.8 \
	doc/quickmig-json.7 \
	doc/quickmig-vault.5 \
	doc/quickmig.8 \
	doc/quickmigd.8 \
	$(NULL)

guidesdir = $(docdir)/guides
dist_guides_DATA = \
	doc/guides/ansible.md \
	doc/guides/backup.md \
	doc/guides/proxmox.md \
	doc/guides/cluster-setup.md \
	doc/guides/console-events.png \
	doc/guides/console-history.png \
	doc/guides/console-moving.png \
	doc/guides/console-nodes.png \
	doc/guides/console-target.png \
	doc/guides/console-vms.png \
	doc/guides/console.md \
	doc/guides/failover-readiness.md \
	doc/guides/from-virtualdomain.md \
	doc/guides/migration.md \
	doc/guides/how-to.md \
	doc/guides/notifications.md \
	doc/guides/operations.md \
	doc/guides/other-tools.md \
	doc/guides/packages.md \
	doc/guides/policies.md \
	doc/guides/protect.md \
	doc/guides/protected-networks.md \
	doc/guides/recovery.md \
	doc/guides/sbd.md \
	doc/guides/shared-lvm.md \
	doc/guides/ceph.md \
	doc/guides/essentials.md \
	doc/guides/storage-loss.md \
	doc/guides/iscsi.md \
	doc/guides/nfs.md \
	doc/guides/pools.md \
	doc/guides/snapshots.md \
	doc/guides/storage.md \
	doc/guides/troubleshooting.md \
	doc/guides/tutorial.md \
	doc/guides/two-hosts.md \
	doc/guides/two-nodes-drbd.md \
	doc/guides/moving-storage.md \
	doc/guides/upgrading.md \
	$(NULL)

referencedir = $(docdir)/reference
dist_reference_DATA = \
	doc/reference/c-api.md \
	doc/reference/compatibility.md \
	doc/reference/faults.md \
	doc/reference/guest-states.md \
	doc/reference/limits.md \
	doc/reference/metrics.md \
	doc/reference/parameters.md \
	doc/reference/performance.md \
	doc/reference/placement.md \
	doc/reference/security.md \
	$(NULL)

internalsdir = $(docdir)/internals
dist_internals_DATA = \
	doc/internals/README.md \
	doc/internals/admin-test.md \
	doc/internals/data-test.md \
	doc/internals/architecture.md \
	doc/internals/backup-format.md \
	doc/internals/batches.md \
	doc/internals/benchmarks.md \
	doc/internals/chaos-tests.md \
	doc/internals/cockpit.md \
	doc/internals/crash-detection.md \
	doc/internals/excuses.md \
	doc/internals/crash-tests.md \
	doc/internals/disk-ownership.md \
	doc/internals/lifecycle.dot \
	doc/internals/events.md \
	doc/internals/fault-tests.md \
	doc/internals/fingerprints.md \
	doc/internals/libvirt-versions.md \
	doc/internals/lifecycle.md \
	doc/internals/model.md \
	doc/internals/protocol.md \
	doc/internals/reconciler.md \
	doc/internals/rehearsals.md \
	doc/internals/scsi-targets.md \
	doc/internals/security-tests.md \
	doc/internals/send.md \
	doc/internals/simulated-cluster.md \
	doc/internals/survey.md \
	doc/internals/undocumented.md \
	doc/internals/stop.md \
	doc/internals/yielding.md \
	$(NULL)

decisionsdir = $(docdir)/internals/decisions
dist_decisions_DATA = \
	doc/internals/decisions/0001-nbd-gate.md \
	doc/internals/decisions/0002-vault-lun.md \
	doc/internals/decisions/0003-external-snapshot.md \
	doc/internals/decisions/0004-gerror.md \
	doc/internals/decisions/0005-directory-or-lun.md \
	doc/internals/decisions/0006-reservation-and-barrier.md \
	doc/internals/decisions/0007-record-and-membership.md \
	doc/internals/decisions/0008-one-source-of-truth.md \
	doc/internals/decisions/0009-hints-and-workers.md \
	doc/internals/decisions/0010-live-save.md \
	doc/internals/decisions/0011-crash-points.md \
	doc/internals/decisions/0012-which-image-was-loaded.md \
	doc/internals/decisions/0013-chaos.md \
	doc/internals/decisions/0014-monitors.md \
	doc/internals/decisions/0015-attached-luns.md \
	doc/internals/decisions/0016-libiscsi.md \
	doc/internals/decisions/0017-pacemaker-libraries.md \
	doc/internals/decisions/0018-throttle.md \
	doc/internals/decisions/0019-direct-migration.md \
	doc/internals/decisions/0020-file-server-outages.md \
	$(NULL)

EXTRA_DIST += doc/ocf_quickmig_VirtualMachine.xsl

.PHONY: update-agent-man
update-agent-man: resource-agents/VirtualMachine
	resource-agents/VirtualMachine meta-data | $(XSLTPROC) --nonet \
	    $(srcdir)/doc/ocf_quickmig_VirtualMachine.xsl - \
	    > $(srcdir)/doc/ocf_quickmig_VirtualMachine.7.new
	mv -f $(srcdir)/doc/ocf_quickmig_VirtualMachine.7.new \
	    $(srcdir)/doc/ocf_quickmig_VirtualMachine.7

# The index is not installed: the top README.md has that name in $(docdir).
EXTRA_DIST += doc/README.md

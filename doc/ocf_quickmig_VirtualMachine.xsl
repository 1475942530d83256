<?xml version="1.0" encoding="UTF-8"?>
<!-- SPDX-License-Identifier: LGPL-2.1-or-later -->
<!-- Copyright (C) 2026 the quickmig authors -->
<!-- The agent's meta-data as a manual page: make update-agent-man -->
<xsl:stylesheet version="1.0"
    xmlns:xsl="http://www.w3.org/1999/XSL/Transform">
<xsl:output method="text" encoding="UTF-8"/>
<xsl:strip-space elements="*"/>

<xsl:template match="/resource-agent">
<xsl:text>.\" SPDX-License-Identifier: LGPL-2.1-or-later
.\" Copyright (C) 2026 the quickmig authors
.\" Generated from the agent's meta-data: make update-agent-man
.TH OCF_QUICKMIG_VIRTUALMACHINE 7 "" "quickmig </xsl:text>
<xsl:value-of select="@version"/>
<xsl:text>" "OCF resource agents"
.SH NAME
ocf_quickmig_VirtualMachine \- </xsl:text>
<xsl:call-template name="prose">
  <xsl:with-param name="text" select="shortdesc"/>
</xsl:call-template>
<xsl:text>
.SH SYNOPSIS
.B ocf:quickmig:VirtualMachine
.SH DESCRIPTION
</xsl:text>
<xsl:call-template name="prose">
  <xsl:with-param name="text" select="longdesc"/>
</xsl:call-template>
<xsl:text>
.SH PARAMETERS
.B quickmig set
validates reloadable parameters and changes them without restarting the VM.
Times accept the units ms, s, min and h.
.PP
An invalid value is logged and reported by
.BR "quickmig status" ,
and the VM keeps running.
The default applies instead, or for these parameters the safest value:
.BR on_restore_failure=block ,
.BR on_guest_crash=preserve ,
.BR health_check=report ,
.BR on_storage_loss=wait ,
.BR reserve_disks=true ,
.BR migration_tls=true .
The valid entries of a
.B network_map
still apply.
With an invalid
.BR image_secret ,
the memory is neither saved nor migrated.
</xsl:text>
<xsl:apply-templates select="parameters/parameter"/>
<xsl:text>.SH ACTIONS
These timeouts are recommended for 4 GiB of memory at 100 MB/s;
.B quickmig vault create
calculates them for your VM.
</xsl:text>
<xsl:apply-templates select="actions/action"/>
<xsl:text>.PP
At
.B OCF_CHECK_LEVEL
0
.B validate\-all
checks only the parameters.
At 10 it also reads the vault, checks that the VM's memory fits into it, and
warns when the timeouts are too short at the throughput measured last.
With
.B health_command
it returns 6 if the domain has no channel for the guest agent.
.SH "GUEST HEALTH CHECKS"
The monitor checks every guest for a crash; see
.BR on_guest_crash .
Unless
.B health_check
is off, it also runs the
.BR monitor_scripts ,
or else asks the QEMU guest agent whether the guest is alive.
For that the domain needs a channel for the agent, and the guest the package
qemu\-guest\-agent:
.PP
.nf
&lt;channel type='unix'&gt;
  &lt;target type='virtio' name='org.qemu.guest_agent.0'/&gt;
&lt;/channel&gt;
.fi
.PP
A second monitor operation, at level 10 and with an interval of its own, also checks the
guest, and restarts it unless
.B health_check
is set to
.BR report :
.PP
.nf
op monitor timeout=30s interval=30s OCF_CHECK_LEVEL=10
.fi
.PP
Without the channel, this monitor logs the problem and checks only for a crash.
.B health_misses
times its interval should be longer than a reboot of the guest takes.
</xsl:text>
<xsl:copy-of select="document('')/*/xsl:variable[@name='rest']/text()"/>
</xsl:template>

<xsl:template match="parameter">
<xsl:text>.TP
.B </xsl:text>
<xsl:value-of select="@name"/>
<xsl:text>
</xsl:text>
<xsl:call-template name="prose">
  <xsl:with-param name="text" select="longdesc"/>
</xsl:call-template>
<xsl:text>
.br
(</xsl:text>
<xsl:choose>
<xsl:when test="@required = '1'">required</xsl:when>
<xsl:otherwise>optional</xsl:otherwise>
</xsl:choose>
<xsl:if test="@unique-group">, unique</xsl:if>
<xsl:text>, </xsl:text>
<xsl:choose>
<xsl:when test="content/option">
<xsl:for-each select="content/option">
<xsl:if test="position() &gt; 1"> | </xsl:if>
<xsl:value-of select="@value"/>
</xsl:for-each>
</xsl:when>
<xsl:otherwise><xsl:value-of select="content/@type"/></xsl:otherwise>
</xsl:choose>
<xsl:if test="content/@default">
<xsl:text>, default </xsl:text>
<xsl:value-of select="content/@default"/>
</xsl:if>
<xsl:if test="@reloadable = '1'">, reloadable</xsl:if>
<xsl:text>)
</xsl:text>
</xsl:template>

<xsl:template match="action">
<xsl:text>.TP
.B </xsl:text>
<xsl:value-of select="@name"/>
<xsl:text>
timeout </xsl:text>
<xsl:value-of select="@timeout"/>
<xsl:if test="@interval">, interval <xsl:value-of select="@interval"/></xsl:if>
<xsl:text>
</xsl:text>
</xsl:template>

<!-- A sentence a line, and nothing that roff takes for a request. -->
<xsl:template name="prose">
<xsl:param name="text"/>
<xsl:call-template name="sentences">
  <xsl:with-param name="text"
      select="translate(normalize-space($text), '\', '/')"/>
</xsl:call-template>
</xsl:template>

<xsl:template name="sentences">
<xsl:param name="text"/>
<xsl:choose>
<xsl:when test="contains($text, '. ')">
<xsl:value-of select="substring-before($text, '. ')"/>
<xsl:text>.
</xsl:text>
<xsl:call-template name="sentences">
  <xsl:with-param name="text" select="substring-after($text, '. ')"/>
</xsl:call-template>
</xsl:when>
<xsl:otherwise><xsl:value-of select="$text"/></xsl:otherwise>
</xsl:choose>
</xsl:template>

<xsl:variable name="rest">.SH "EXIT CODES"
.TP
.B 0
Success; for
.BR monitor :
the VM runs here.
.TP
.B 1
Failed, or unknown.
A monitor that cannot tell whether the VM runs, or finds that the record contradicts
what runs here, returns this and never "not running".
Neither an unreadable vault nor a libvirtd that does not answer fails the monitor of a guest that runs and has its disks.
.TP
.B 2
Not called with exactly one argument.
.TP
.B 3
Unknown action.
.TP
.B 5
This node cannot run the VM: the vault's address is missing or not understood, or its format
is newer than this program.
.TP
.B 6
Only from
.BR validate\-all :
a parameter is missing, malformed or unknown; at level 10: the domain has no
channel for the guest agent.
.TP
.B 7
.BR monitor :
the VM does not run here.
.PP
.B migrate_to
and
.B migrate_from
return only 0 or 1: after 5 or 6 Pacemaker would stop the VM everywhere.
Without a valid vault address,
.BR stop " and " monitor
act on what this resource started on the node.
Pacemaker's status shows the reason of a failure
.RB ( "crm_mon \-1f" ).
.SH ENVIRONMENT
.TP
.BI OCF_RESKEY_ name
The parameters.
.TP
.B OCF_RESKEY_CRM_meta_timeout
The action's timeout in ms; all limits derive from it.
Without it: 60 s.
.TP
.B OCF_RESKEY_CRM_meta_migrate_target
.BR migrate_to :
the destination node.
.TP
.B OCF_RESKEY_CRM_meta_interval
.BR monitor :
none or 0 for a probe.
.TP
.B OCF_CHECK_LEVEL
See above.
.TP
.B OCF_RESOURCE_INSTANCE
The resource's name, for messages.
.SH FILES
.TP
.I /run/quickmig
Locks and sockets of this node's VMs; gone after a reboot.
.TP
.I /var/log/quickmig/quickmig.log
Log of actions and gates, also in syslog.
.TP
.I /etc/iscsi/initiatorname.iscsi
This node's initiator name; every node needs its own.
.SH EXAMPLES
This prints a complete resource, for crmsh and for pcs:
.PP
.nf
# quickmig protect web \-\-dry\-run
.fi
.SH "SEE ALSO"
.BR quickmig (8),
.BR quickmig\-vault (5),
.BR quickmig\-gate (8),
.BR virsh (1),
.BR crm_mon (8)
</xsl:variable>
</xsl:stylesheet>

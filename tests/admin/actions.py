# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
"""One function for each row of sequence.ACTIONS.

It gets the Session, and the variant if the row has any. It returns False if
it was refused: the row's effects are then not applied.
"""
import json
import os
import re
import shutil
import signal
import time

import adminlab
import benchlab
from adminlab import run
from oracle import OBSTACLES, read_disk_log
from watch import Violation

BLOCK = 4096  # of the guest's disk log


# --- power and placement

def start(s, tool):
    if tool != "quickmig":
        return s.run(tool, "resource", "start" if tool == "crm" else "enable",
                     s.name)
    if s.quickmig("start"):
        s.claims("started", bool)
    elif s.vm.tags & OBSTACLES:
        s.read_target_role()
        return False
    return True


def _switch_off(s, command):
    if not s.quickmig(command):
        s.read_target_role()
        return False
    s.claims("stopped", lambda nodes: not nodes)
    return True


def stop(s, tool):
    s.may_stop()
    if tool == "quickmig":
        return _switch_off(s, "stop")
    return s.run(tool, "resource", "stop" if tool == "crm" else "disable",
                 s.name)


def shutdown(s):
    s.oracle.give_up_memory()
    return _switch_off(s, "shutdown")


def poweroff(s):
    s.oracle.give_up_memory()
    return _switch_off(s, "poweroff")


def reboot(s):
    boot = s.oracle.console().boot
    if "up" in s.vm.tags:
        s.oracle.give_up_memory()
    if s.quickmig("reboot"):
        s.oracle.wait(45, "quickmig reported a reboot that did not happen",
                      lambda: s.oracle.console().boot != boot)


def discard(s):
    if s.quickmig("discard", "--yes") and "up" not in s.vm.tags:
        s.oracle.give_up_memory()


def move(s, how):
    to = s.other_node()
    if how == "slow-qemu":
        s.lab.lab("slow-qemu", to, "4")
        moved = move(s, "live")
        s.lab.lab("slow-qemu", to, "0")
        return moved
    if how in ("crm", "pcs"):
        s.may_stop()
        s.run(how, "resource", "move" if how == "crm" else
              "move-with-constraint", s.name, to)
        s.lab.wait_idle()
        return s.crm_resource("--clear")
    options = ("--force",) if how == "force" else ("--mode", how)
    s.quickmig("plan", to, "--json")
    plan = json.loads(s.output or "{}")
    if not s.quickmig("move", to, "--yes", *options):
        return False
    if plan.get("possible") is False and not plan["can_force"]:
        raise Violation(f"plan ruled out a move that worked: {plan['checks']}")
    if plan.get("method") == "reboot":
        raise Violation("plan predicted a reboot of a VM that can migrate")
    s.claims(f"on {to}", lambda nodes: nodes == [to])
    return True


def checked_move(s):
    to = s.other_node()
    if not s.run("quickmig", "doctor", "--all") or \
            not s.quickmig("hosts", "--json"):
        return False
    if not any(host["node"] == to and host["eligible"]
               for host in json.loads(s.output)["hosts"]):
        return False
    if not move(s, "quick"):
        raise Violation(f"invariant 10: doctor and hosts approve of {to}, "
                        f"but {s.name} cannot move there")
    return True


def verify(s, how):
    """In whatever state the VM is, a rehearsal must not change it."""
    if how == "whole":
        return s.quickmig("verify")
    return s.run("timeout", "-s", "KILL", f"{0.3 * (1 + s.step % 5):.1f}",
                 "quickmig", "verify", s.name)


def review(s):
    """None of these may affect the VM."""
    return all([s.run("quickmig", *words.split()) for words in (
        "events", "incidents", "acknowledge", "notify list", "jobs")])


def lose_uplink(s):
    """The VM has to leave, unless something prevents a migration."""
    node = s.vm.node
    s.lab.set_uplink(node, "down")
    if s.vm.tags & (OBSTACLES | {"snapshot"}):
        s.let_monitor_run()
    else:
        s.oracle.wait(90, f"{s.name} stays on {node} without an uplink",
                      lambda: node not in s.lab.copies(s.vm))
    s.lab.set_uplink(node, "up")


def interrupt(s, command):
    """Ctrl-C."""
    args = (s.other_node(), "--yes") if command == "move" else ()
    s.may_stop()
    s.run("timeout", "-s", "INT", f"{0.3 * (1 + s.step % 5):.1f}", "quickmig",
          command, s.name, *args)
    if command == "stop":
        s.read_target_role()


def standby(s, tool):
    s.may_stop()
    s.standby_node = s.vm.node
    if tool in ("crm", "pcs"):
        s.run(tool, "node", "standby", s.vm.node)
        return
    drain = ("quickmig", "drain", s.vm.node, *["--force"] * (tool == "force"))
    possible = s.run(*drain, "--dry-run")
    if not s.run(*drain, "--yes"):
        return
    if not possible:
        raise Violation("--dry-run ruled out a drain that worked")
    if "plain" not in s.vm.tags:
        s.claims("drained", lambda nodes: s.standby_node not in nodes)


def online(s, tool):
    words = {"quickmig": "undrain", "crm": "node online",
             "pcs": "node unstandby"}[tool]
    s.run(tool, *words.split(), s.standby_node)


def node_failure(s):
    node, since = s.vm.node, time.time()
    for vm in s.oracle.vms:
        if vm.node == node:
            s.oracle.give_up_memory(vm)
    s.lab.lab("kill", node)
    benchlab.wait_until(120, f"{node} to be fenced and to rejoin", lambda:
                        s.lab.fenced(since, time.time()) and
                        s.lab.says(node) in ("S_NOT_DC", "S_IDLE"), 1)
    s.oracle.fencing_excused = time.time()
    s.lab.add_guest_network(node)


# --- cluster configuration

def reprobe(s, how):
    return s.crm_resource(f"--{how}")


def set_parameter(s, assignment):
    name, value = assignment.split("=")
    s.may_stop()
    return s.crm_resource("-p", name, "-v", value)


def tune(s, assignment):
    """Accepted or refused, it must not stop the VM."""
    return s.quickmig("set", assignment)


def unmanage(s, attribute):
    return s.crm_resource("--meta", "-p", attribute, "-v",
                          "true" if attribute == "maintenance" else "false")


def manage(s):
    s.may_stop()
    for attribute in ("is-managed", "maintenance"):
        s.crm_resource("--meta", "-d", attribute)


def unprotect(s):
    s.may_stop()
    return s.quickmig("unprotect")


def protect(s):
    if not s.quickmig("protect", "--vault", s.vm.vault.address, "--force"):
        return False
    s.vm.shorten_waits()
    return True


def old_cib(s):
    s.may_stop()
    loaded = s.load_cib(s.first_cib)
    s.let_monitor_run()
    return loaded


def recreate_resource(s):
    cib = s.save_cib("current.cib")
    s.may_stop()
    s.vm.delete_resource()
    s.lab.wait_idle()
    return s.load_cib(cib)


def restart(s, daemon):
    if daemon == "libvirtd":
        s.lab.lab("libvirtd", s.vm.node, "restart")
    else:
        for pid in s.lab.processes(s.vm.node, rb"^\S*quickmigd *$"):
            os.kill(pid, signal.SIGTERM)
        s.run("crm_resource", "--refresh", "-r", "quickmigd")


# --- guest states

def suspend(s):
    return s.virsh("suspend")


def resume(s):
    return s.virsh("resume")


def sleep(s):
    if not s.virsh("dompmsuspend", "mem"):
        return False
    benchlab.wait_until(30, "the guest to sleep", lambda: s.oracle.observe(
        s.vm) and "pmsuspended" in s.vm.tags, 0.5)
    return True


def wake(s):
    return s.virsh("dompmwakeup")


def _wait_for_restart(s, boot):
    s.oracle.wait(60, f"invariant 5: {s.name} was not restarted", lambda:
                  s.oracle.console().boot != boot or
                  s.vm.tags & OBSTACLES and not s.lab.copies(s.vm))


def panic(s, policy):
    """Writes to the panic device's port, as a guest kernel does."""
    boot = s.oracle.console().boot
    s.crm_resource("-p", "on_guest_crash", "-v", policy)
    s.lab.wait_idle()
    s.oracle.give_up_memory()
    s.virsh("qemu-monitor-command", "--hmp", "o /b 0x505 1")
    if policy == "preserve":
        s.vm.tags.add("halted")
        s.let_monitor_run()
    else:
        _wait_for_restart(s, boot)


def hang_agent(s):
    """After one unanswered command libvirt resynchronizes before each further
    one, for 5 s, whatever timeout the caller gives."""
    s.virsh("qemu-agent-command", json.dumps(
        {"execute": "lab-silent", "arguments": {"ms": 3600000}}))
    return not s.virsh("qemu-agent-command", "--timeout", "1",
                       json.dumps({"execute": "guest-ping"}))


def freeze(s):
    return s.virsh("domfsfreeze")


def end_guest(s, command):
    args = {"shutdown": ("--mode", "acpi"), "save": (f"{s.scratch}.save",)}
    boot = s.oracle.console().boot
    s.oracle.give_up_memory()
    if not s.virsh(command, *args.get(command, ())):
        return False
    _wait_for_restart(s, boot)
    return True


# --- libvirt

def virsh(s, command):
    if command == "define":
        return s.run("virsh", "define", s.vm.write_xml())
    if command == "dump":
        return s.virsh("dump", f"{s.scratch}.core", "--memory-only")
    if not s.virsh(command):
        return False
    if command == "managedsave":
        s.oracle.give_up_memory()
    return True


def virsh_migrate(s):
    """As virt-manager's Migrate button does, from outside the nodes."""
    to = s.other_node()
    s.may_stop()
    return s.run_outside(
        "virsh", "-c", s.lab.libvirt_uri(s.vm.node), "migrate", s.name,
        "--live", "--unsafe", s.lab.libvirt_uri(to), f"tcp://10.77.0.{to[1:]}")


def virsh_create(s):
    """Starts the stopped VM by hand, then gives it back to the cluster."""
    boot = s.oracle.console().boot
    if not s.run("virsh", "create", s.vm.write_xml(), node=s.other_node()):
        return False
    s.oracle.give_up_memory()
    s.oracle.wait(60, f"{s.name} does not boot", lambda:
                  s.oracle.console().boot != boot)
    if "lun" in s.vm.tags:  # a saved VM's reservation refuses its writes
        s.oracle.give_up_memory()
    return start(s, "quickmig")


def snapshot(s):
    overlay = s.vm.volume(f"overlay{s.step}", "qcow2")
    if not s.virsh("snapshot-create-as", "--disk-only", "--no-metadata",
                   "--diskspec", f"vda,file={overlay.address}"):
        return False
    s.vm.layers.append(overlay)
    s.let_monitor_run()
    return True


def blockcommit(s):
    if not s.virsh("blockcommit", "vda", "--active", "--shallow", "--pivot"):
        return False
    s.vm.layers.pop()
    s.let_monitor_run()
    return True


def blockcopy(s, kind):
    copy = s.vm.volume(f"copy{s.step}", kind).create_image()
    with open(s.vm.write_xml(copy), encoding="utf-8") as xml:
        element = re.search(r"<disk .*?</disk>", xml.read(), re.S)[0]
    if not s.virsh("blockcopy", "vda", "--xml", s.lab.write("disk", element),
                   "--reuse-external", "--transient-job", "--pivot"):
        return False
    s.vm_is_on(copy, kind)
    s.let_monitor_run()
    edit(s, "from-running")
    return True


def move_disk(s, kind):
    copy = s.vm.volume(f"moved{s.step}", kind)
    if not s.quickmig_elsewhere("move-disk", "vda", copy.address, "--force",
                                "--format", copy.format):
        return False
    s.vm_is_on(copy, kind)
    return True


def backup_job(s):
    """A pull-mode backup that nobody finishes."""
    return s.virsh("backup-begin", s.lab.write("backup.xml", f"""
        <domainbackup mode='pull'>
        <server transport='unix' socket='{s.scratch}.socket'/>
        <disks><disk name='vda' type='file'>
        <scratch file='{s.scratch}.qcow2'/></disk></disks></domainbackup>"""))


# --- definitions

def edit(s, how):
    if how == "from-running":
        return s.quickmig("vault edit", "--from-running")
    if not s.quickmig("vault show", "--xml"):
        return False
    text = s.output[:len(s.output) // 2] if how == "truncated" else re.sub(
        r"</uuid>(\s*<title>.*?</title>)?", f"</uuid><title>{s.step}</title>",
        s.output)
    return s.quickmig("vault edit", "--xml", s.lab.write("edited.xml", text))


def edit_with_libvirt(s):
    return s.virsh("desc", "--config", f"edited in step {s.step}")


def show(s, command):
    return s.quickmig_elsewhere(command)


def console(s):
    """It stays open until the timeout ends it."""
    s.run("sh", "-c", 'sleep 5 | timeout 5 quickmig console "$0"', s.name,
          node=s.other_node())
    return "TICK" in s.output


def resize(s):
    return s.quickmig_elsewhere("resize", "vda", f"{80 + s.step}M")


def remove(s, how):
    """Afterwards the VM is protected again, with the disk that was left."""
    if how == "unconfirmed":
        if s.quickmig_elsewhere("remove"):
            raise Violation(f"{s.name} was removed without a confirmation")
        return False
    s.oracle.give_up_memory()
    if not s.quickmig_elsewhere("remove", "--yes"):
        s.read_target_role()
        return False
    s.claims("removed", lambda nodes: not nodes and s.vm.resource() is None)
    s.oracle.check_disk(s.vm)
    s.vm.tags -= {"vault-copy", "attached"}
    if s.vm.vault.kind == "dir":
        s.vm.vault.path.mkdir(exist_ok=True)
    s.vm.protect()
    s.vm.shorten_waits()
    return True


def set_priority(s):
    return s.quickmig("set", "--priority", str(s.step))


def release(s):
    return s.quickmig("release")


def attach(s):
    return s.quickmig_elsewhere("attach", "--disk",
                                s.vm.volume(f"data{s.step}", "lun").address)


def detach(s):
    return s.quickmig_elsewhere("detach", "vdb")


def steal(s, how):
    """Mistakes a LUN of the bystander for a free one."""
    disk, vault = s.lab.bystander.layers[0], s.lab.bystander.vault
    if how == "edit":
        taken = s.quickmig("vault edit", "--xml", s.vm.write_xml(disk))
    elif how == "vault":
        taken = s.run("quickmig", "vault", "create", disk.address, "--xml",
                      s.vm.write_xml())
    else:
        taken = s.quickmig("attach", "--disk",
                           (disk if how == "attach-disk" else vault).address)
    if taken:
        raise Violation(f"one VM per disk: {s.name} got the bystander's LUN")


def _alias(volume, suffix):
    """Another address of the same storage: the second portal, or a link."""
    if volume.kind == "lun":
        return volume.address.replace("10.78.0.254", "10.77.0.253")
    if volume.kind == "rbd":
        return "/alias"  # Volume.retype() names the monitor with its port
    os.symlink(volume.address, f"{volume.path}-{suffix}")
    return f"{benchlab.SHARED}/{volume.name}-{suffix}"


def clone(s, how):
    """Copies the XML with a new name, UUID and vault, but the same disk."""
    twin = adminlab.Vm(s.lab, f"{s.name}-clone{s.step}", s.vm.period)
    disk, vault = s.vm.layers[-1], twin.volume("vault", "dir").address
    xml = twin.write_xml(disk, how == "alias" and _alias(disk, s.step))
    if how != "resource":
        s.run("quickmig", "protect", twin.name, "--xml", xml, "--vault", vault,
              "--force", node=s.other_node())
    elif s.run("quickmig", "vault", "create", vault, "--xml", xml,
               "--no-check"):
        s.run("crm", "--force", "configure", "primitive", twin.name,
              "ocf:quickmig:VirtualMachine", "params", f"vault={vault}",
              *"op start timeout=180s op stop timeout=300s".split())

    def has_run():
        return os.path.getsize(s.lab.console(twin.name)) > 0

    if twin.resource() is None and not has_run():
        return
    s.lab.wait_idle()
    s.oracle.wait(100, "the clone neither starts nor fails", lambda:
                  has_run() or s.lab.is_idle() and not s.lab.copies(twin))
    if has_run():
        raise Violation(f"one VM per disk: {twin.name} ran on the disk of "
                        f"{s.name}")
    twin.remove()


# --- disks

def back_up_disk(s):
    for _ in range(3):  # the guest may write during the copy
        s.vm.export_disk(s.disk_backup)
        if read_disk_log(s.disk_backup)["ok"]:
            break


def restore_disk(s, how):
    top = s.vm.layers[-1]
    if how == "rename" and s.vm.tags & {"raw", "qcow2"}:
        new = f"{top.path}.new"
        run("qemu-img", "convert", "-O", top.format, s.disk_backup, new)
        shutil.copystat(top.path, new)
        os.rename(new, top.path)
    else:
        run("qemu-img", "convert", "-n", "-O", top.format, s.disk_backup,
            top.path)
    s.oracle.disk_was_written()


def edit_disk(s):
    """A small offline change, as by guestfish: erases the log's last blocks.
    """
    top, last = s.vm.layers[-1], s.oracle.disk_log(s.vm, 0)["last"]
    run("qemu-io", "-f", top.format, "-c",
        f"write -P 0 {max(last - 4, 0) * BLOCK} {5 * BLOCK}", top.path)
    s.oracle.disk_was_written()


def _qemu_img(s, command, *args):
    if not s.run("qemu-img", *command.split(), s.vm.layers[-1].address, *args):
        return False
    s.oracle.disk_was_written()
    return True


def revert_image(s):
    return _qemu_img(s, "snapshot -a empty")


def commit_image(s):
    """The base changes, which the administrator has to accept."""
    if not _qemu_img(s, "commit"):
        return False
    s.run("quickmig", "vault", "edit", s.name, "--noted-disks")
    return True


def grow_image(s):
    return _qemu_img(s, f"resize -f {s.vm.layers[-1].format}", "+1M")


def hide_disk(s):
    base = s.vm.layers[0]
    if base.kind == "lun":
        s.lab.set_lun(base, "online=0")
    else:
        os.rename(base.path, f"{base.path}.hidden")


def return_disk(s):
    base = s.vm.layers[0]
    if base.kind == "lun":
        s.lab.set_lun(base, "online=1")
    else:
        os.rename(f"{base.path}.hidden", base.path)
    reprobe(s, "cleanup")


def write_protect(s):
    s.oracle.give_up_memory()  # a failed disk fails the health check
    s.lab.set_lun(s.vm.layers[0], "readonly=1")
    s.let_monitor_run()


def write_enable(s):
    s.oracle.give_up_memory()
    s.lab.set_lun(s.vm.layers[0], "readonly=0")
    resume(s)
    reprobe(s, "cleanup")


def share_fault(s, fault):
    """The guest has to keep its memory, and status has to return."""
    s.lab.lab("share", "fill" if fault == "full" else "hang")
    if fault == "cut-off":
        s.lab.lab("share", "expire", s.vm.node)
    s.let_monitor_run()
    s.quickmig("status")
    s.lab.lab("share", "free" if fault == "full" else "resume")


def restart_target(s):
    s.lab.lab("target", "restart")
    s.let_monitor_run()


# --- vaults

def back_up_vault(s):
    if s.vm.vault.kind == "ceph":
        s.vm.vault.copy_objects("quickmig", "backup")
    else:
        run("cp", "-aT", "--sparse=always", s.vm.vault.path, s.vault_backup)


def _vault_was_written(s):
    if "up" in s.vm.tags:
        s.let_monitor_run()
    else:
        s.oracle.give_up_memory()


def restore_vault(s):
    vault = s.vm.vault
    if vault.kind == "lun":
        run("qemu-img", "convert", "-n", "-f", "raw", s.vault_backup,
            vault.path)
    elif vault.kind == "ceph":
        vault.copy_objects("backup", "quickmig")
    else:
        run("rm", "-rf", vault.path)
        run("cp", "-aT", s.vault_backup, vault.path)
    _vault_was_written(s)


def delete_vault(s):
    vault = s.vm.vault
    if vault.kind == "lun":
        run("fallocate", "--punch-hole", "-l", adminlab.VAULT_SIZE, vault.path)
    elif vault.kind == "ceph":
        vault.delete_objects("quickmig")
    else:
        run("find", vault.path, "-mindepth", "1", "-delete")
    _vault_was_written(s)


def create_vault(s):
    """The wrong remedy for a lost vault: its record says that the VM is off.
    """
    if not s.run("quickmig", "vault", "create", s.vm.vault.address, "--xml",
                 s.vm.write_xml()):
        return False
    s.let_monitor_run()
    return True


def rebuild_vault(s):
    return s.quickmig("vault rebuild") and reprobe(s, "cleanup")

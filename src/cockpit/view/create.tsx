// SPDX-License-Identifier: LGPL-2.1-or-later
// Copyright (C) 2026 the quickmig authors
/*
 * cockpit-machines creates VMs; this page protects them afterwards.
 */
import { Alert, Button, List, ListItem, Modal, ModalBody, ModalFooter, ModalHeader } from "../patternfly.ts";
import { _ } from "../model/text.ts";

export function CreateDialog({ close }: { close: () => void }) {
    const installed = cockpit.manifests?.machines !== undefined;

    return (
        <Modal isOpen variant="small" onClose={close} aria-labelledby="create-title">
            <ModalHeader title={_("Create a VM")} labelId="create-title" />
            <ModalBody className="qm-content">
                <List component="ol">
                    <ListItem>
                        {_("Create it in cockpit-machines, with its disks on shared storage and a network that every node has.")}
                    </ListItem>
                    <ListItem>{_("Install its operating system.")}</ListItem>
                    <ListItem>{_("Come back to this page and protect it.")}</ListItem>
                </List>
                {!installed && <Alert isInline component="h2" variant="warning"
                    title={_("The package cockpit-machines is not installed on this node")} />}
            </ModalBody>
            <ModalFooter>
                <Button variant="primary" isDisabled={!installed} onClick={() => { close(); cockpit.jump("/machines#/"); }}>
                    {_("Open cockpit-machines")}
                </Button>
                <Button variant="link" onClick={close}>{_("Cancel")}</Button>
            </ModalFooter>
        </Modal>
    );
}

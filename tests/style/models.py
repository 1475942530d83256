# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
"""Prints "FILE:LINE: RULE: TEXT" for each violation in the given C files.

struct  Only qm_disk describes a disk or its backing chain.
reader  Only src/domain knows the elements of a <disk>.
in-use  Only qm__vm_disks() lists layers from a vault's note.
name    A type's symbols are used only in its own folders and in tables.  A
        header may declare them, and a table's file may define its rows'
        functions.
test    Nothing else compares a type's name or tests a member that gives it
        away.
"""
import re
import sys

# (the folders that are its own, its symbols, tests for it)
COMPARES = (r'(?:str\w*cmp0?|strstr|has_prefix|str_equal|walk_has)'
            r'\((?:[^;()]|\([^;()]*\))*')
TYPES = [
    ('rbd|ceph|backends', r'(?i:\w*(?:(?<!d)rbd|ceph|rados)\w*)',
     COMPARES + r'"(?:rbd|ceph)\b'),
    ('iscsi|scsi|backends', r'(?i:\w*iscsi\w*)|qm__fencing_gate',
     COMPARES + r'"iscsi\b|[>.](?:iqn|portal) [!=]= NULL|'
     r'\b(?:disk|layer|storage|[dls])->url [!=]= NULL'),
    ('file|attached', r'qm__fencing_(?:file|attached)|qm__disk_path_ops',
     COMPARES + r'>(?:kind|type), "(?:file|block|volume|dir)"'),
    ('backends|scsi', r'qm__(?:vault|pool)_\w+_ops|qm__url_is_\w+',
     r'\burl->dir [!=]= NULL'),
    ('direct|migrate/vault', r'qm__transport_(?:direct|vault)|QM_MODE_DIRECT',
     r'(?:!|if \(|&& |\|\| )[\w>.-]*(?:job|target|source|transport)'
     r'(?:->|\.)(?:direct|flag)\b(?!,)|'
     r'(?:job|target|source|transport)(?:->|\.)(?:direct|flag)\s+[?&|]'),
]
DISK_MEMBERS = {'path', 'url', 'source', 'format', 'kind', 'protocol', 'pool',
                'volume', 'backing', 'read_only', 'element', 'drive'}
READER = (r'qm__(?:walk|xml)_\w+\([^;]*?["/](?:disk|backingStore|mirror)["/]|'
          r'strstr\([^;]*?"<(?:disk|backingStore|mirror|source|readonly|'
          r'shareable|encryption|slice|reconnect)\b')
STRING = r'"(?:\\.|[^"\\\n])*"|' + r"'(?:\\.|[^'\\\n])'"
TABLE = r'\w+\[\w*\] =\s+\{[^;]*\};'


def blank(match):
    return re.sub(r'[^\n]', ' ', match[0])


def read(path):
    """Without comments and includes."""
    with open(path, encoding='utf-8') as file:
        return re.sub(rf'({STRING})|/\*[\s\S]*?\*/|#include.*',
                      lambda m: m[1] or blank(m), file.read())


def disk_violations(path, code):
    for m in re.finditer(r'struct (\w* ?)\{([^{}]*)\} *(\w*)', code):
        members = set(re.findall(r'(\w+)(?:\[\w*\])?[,;]', m[2]))
        is_disk = (re.search(r'char [^;]*\btarget\b', m[2])
                   and len(members & DISK_MEMBERS) >= 2)
        is_chain = re.search(r'struct \w+ \*backing\b', m[2])
        if (is_disk or is_chain) and (m[3] or m[1].strip()) != 'qm_disk':
            yield 'struct', m
    if not path.startswith('src/domain/'):
        yield from (('reader', m) for m in re.finditer(READER, code))
    if (re.search(r'(?:note|sources)->(?:disks|added)\b', code)
            and not re.search(r'(?m)^qm__vm_disks\(', code)):
        yield from (('in-use', m)
                    for m in re.finditer(r'qm__disk_list_chain', code))


def type_violations(path, code):
    bare = re.sub(STRING, blank, code)
    tables = ' '.join(code[m.start():m.end()]
                      for m in re.finditer(TABLE, bare))
    bare = re.sub(TABLE, blank, bare)
    if path.endswith('.h'):
        bare = re.sub(r'(?m)^\w[^;{]*;|enum \{[^}]*\}', blank, bare)
    defined = set(re.findall(r'(?m)^(?:#define |(?=\w+\())(\w+)', bare))
    has_table = re.search('rbd|ceph|iscsi', tables)
    for folders, symbols, tests in TYPES:
        if re.search(rf'/(?:{folders})/', path):
            continue
        for m in re.finditer(rf'\b(?:{symbols})\b', bare):
            if not (has_table and m[0] in defined):
                yield 'name', m
        for m in re.finditer(tests, code):
            # The parser that sets a member may also test it.
            member = re.search(r'(\w+) [!=]= NULL$', m[0])
            if not (has_table and member and f'->{member[1]} = ' in code):
                yield 'test', m


def main():
    sources = {path: read(path) for path in sys.argv[1:]}
    for path, code in sources.items():
        for rule, m in (*disk_violations(path, code),
                        *type_violations(path, code)):
            line = code.count('\n', 0, m.start()) + 1
            print(f'{path}:{line}: {rule}: {" ".join(m[0].split())[:60]}')


main()

# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
#
# A whole guest in a ROM of 64 KiB.  It fills 3 MiB of memory and halts, so its saved
# image has several chunks and still compresses well.  Each page and each boot has
# another pattern.
        .code16
start:  cli
        lgdtl %cs:gdt_pointer
        mov %cr0, %eax
        or $1, %al
        mov %eax, %cr0
        mov $8, %ax
        mov %ax, %es            # 4 GiB
        rdtsc
        mov $0x100000, %edi
page:   mov $1024, %ecx
        addr32 rep stosl
        inc %eax
        cmp $0x400000, %edi
        jb page
        mov $0xff, %al          # Mask all interrupts at the PIC instead: a CPU that
        out %al, $0x21          # halts with its own flag cleared counts as crashed.
        sti
halt:   hlt
        jmp halt

gdt:    .quad 0, 0x00cf93000000ffff
gdt_pointer:
        .word 15
        .long 0xffff0000 + gdt

        .org 0xfff0             # the reset vector
        jmp start
        .org 0x10000

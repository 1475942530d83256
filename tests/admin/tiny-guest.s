# SPDX-License-Identifier: LGPL-2.1-or-later
# Copyright (C) 2026 the quickmig authors
#
# A guest that boots for a tenth of the CPU time of the lab's Linux guest. Four
# times a second it writes a sector of its first disk, and if that succeeds
# prints its boot id on the serial port. The image is both a boot sector and a
# kernel for <kernel>, so the code uses no address of its own.
        .code16
        .set BOOT_ID, 0x500

        jmp start
        .org 0x24               # QEMU writes to the four bytes before
start:  cli
        xor %ax, %ax
        mov %ax, %ds
        mov %ax, %es
        mov %ax, %ss
        mov $0x7c00, %sp
        sti
        rdtsc
        mov %eax, BOOT_ID

tick:   mov $0x0301, %ax        # BIOS: write one sector,
        mov $0x0020, %cx        # number 32,
        mov $0x0080, %dx        # to the first disk
        xor %bx, %bx
        int $0x13
        jc pause

        mov $0x3f8, %dx
        mov BOOT_ID, %ebx
        mov $8, %cx
letter: rol $4, %ebx            # four bits as one of a to p
        mov %bl, %al
        and $15, %al
        add $'a', %al
        out %al, %dx
        loop letter
        mov $'\n', %al
        out %al, %dx

pause:  mov $4, %cx             # the timer interrupts 18 times a second
halt:   hlt
        loop halt
        jmp tick

        .org 0x1f1              # Linux boot protocol 2.00
        .byte 1                 # setup sectors
        .org 0x1fe
        .word 0xaa55
        jmp setup
        .ascii "HdrS"
        .word 0x200
        .org 0x280
setup:  ljmp $0x9000, $0        # where such a kernel's first sector is loaded
        .org 0x1000

/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The guest of VMs on emulated hosts: a kernel of its own, that starts within a
 * moment and sleeps most of the time.  An emulated processor that emulates
 * another one takes minutes to boot a Linux.  It says and writes what
 * tests/lab/guest does, as far as the tests of hosts look at it:
 *
 *   BOOT boot=ID
 *   TICK boot=ID n=N bad=BYTES disk=SEQ      once a second
 *
 * "bad" counts what has changed in its memory; "disk" is the last block that is
 * safely in the log on its disk (tests/lab/disklog).  The disk is the first one
 * on IDE.  Built with PULSE, it also sends "." to the second serial port at
 * each timer interrupt and while it drives the disk, and "W" after each write.
 * WORKING does that too, and dirties 4 MiB a second.
 */
#include <stddef.h>
#include <stdint.h>

#define BLOCK     4096u
#define SECTORS   (BLOCK / 512)
#define LOG_SIZE  (64u * 1024 * 1024 / BLOCK) /* as in vm.sh */
#define LOG_MAGIC 0x31474F4C4B534451ull
#define FILLED    (4u * 1024 * 1024)
#define CHECKED   (64u * 1024) /* of it, each second */
#define PIT_HZ    1193182
#ifdef WORKING
#define PULSE
#endif
#ifdef PULSE
#define HZ 50
#else
#define HZ 19
#endif

struct block {
    uint64_t magic, seq;
    int64_t time;
    char boot[40];
    uint32_t crc;
    char rest[BLOCK - 68];
} __attribute__((packed));

static_assert(sizeof(struct block) == BLOCK, "a block of the log");

static struct block block;
static uint32_t memory[FILLED / 4];
static char id[17];
volatile uint32_t ticks; /* for the code below */

/* Multiboot: a loader starts us in 32-bit mode.  Only the timer may interrupt.
 */
__asm__(".text\n.balign 4\n"
        ".long 0x1BADB002, 0, -0x1BADB002\n"
        ".globl _start\n_start:\n"
        "    mov $stack_end, %esp\n"
        "    lgdt gdt_at\n"
        "    ljmp $8, $1f\n"
        "1:  mov $16, %eax\n"
        "    mov %eax, %ds\n    mov %eax, %es\n    mov %eax, %ss\n"
        "    call run\n"
        ".globl on_timer\non_timer:\n"
        "    push %eax\n"
        "    incl ticks\n"
        "    mov $0x20, %al\n    out %al, $0x20\n"
        "    pop %eax\n"
        "    iret\n"
        ".data\n.balign 8\n"
        "gdt: .quad 0, 0x00cf9a000000ffff, 0x00cf92000000ffff\n"
        "gdt_at: .word 23\n    .long gdt\n"
        ".bss\n.balign 16\n    .skip 16384\nstack_end:\n"
        ".text\n");

void on_timer(void);
void run(void) __attribute__((noreturn));

static void
out8(uint16_t port, uint8_t value)
{
    __asm__ volatile("outb %0, %1" : : "a"(value), "Nd"(port));
}

static uint8_t
in8(uint16_t port)
{
    uint8_t value;

    __asm__ volatile("inb %1, %0" : "=a"(value) : "Nd"(port));
    return value;
}

/* --- the console --------------------------------------------------------- */

static void
print(const char *text)
{
    for (; *text != '\0'; text++) {
        while ((in8(0x3FD) & 0x20) == 0)
            ;
        out8(0x3F8, (uint8_t) *text);
    }
}

static void
print_number(uint32_t n)
{
    char text[11], *at = text + sizeof text - 1;

    *at = '\0';
    do
        *--at = (char) ('0' + n % 10);
    while ((n /= 10) > 0);
    print(at);
}

static void
choose_id(void)
{
    uint64_t tsc;

    __asm__ volatile("rdtsc" : "=A"(tsc));
    out8(0x70, 0); /* seconds of the clock, for two boots alike */
    tsc = (tsc ^ ((uint64_t) in8(0x71) << 56)) * 0x9E3779B97F4A7C15ull;
    for (size_t i = 0; i < sizeof id - 1; i++, tsc >>= 4)
        id[i] = "0123456789abcdef"[tsc & 15];
}

/* --- the timer ----------------------------------------------------------- */

static void
start_timer(void)
{
    static uint64_t idt[0x21];
    struct {
        uint16_t size;
        uint32_t at;
    } __attribute__((packed)) idt_at = {sizeof idt - 1, (uint32_t) idt};
    uint32_t to = (uint32_t) on_timer;

    idt[0x20] = (to & 0xFFFF) | 8u << 16 | 0x8E00ull << 32 |
                (uint64_t) (to >> 16) << 48;
    __asm__ volatile("lidt %0" : : "m"(idt_at));
    out8(0x20, 0x11); /* its interrupts begin at 0x20 */
    out8(0x21, 0x20);
    out8(0x21, 4);
    out8(0x21, 1);
    out8(0x21, 0xFE);
    out8(0xA1, 0xFF);
    out8(0x43, 0x34);
    out8(0x40, PIT_HZ / HZ & 0xFF);
    out8(0x40, PIT_HZ / HZ >> 8);
}

static void
pulse(__attribute__((unused)) char kind)
{
#ifdef PULSE
    out8(0x2F8, (uint8_t) kind);
#endif
}

static void
work(void)
{
#ifdef WORKING
    static volatile uint32_t pages[8192][BLOCK / 4];
    static size_t next;

    for (size_t i = 0; i < 1024 / HZ; i++)
        pages[next++ % 8192][0]++;
#endif
}

static void
sleep_a_second(void)
{
    uint32_t end = ticks + HZ;

    while ((int32_t) (end - ticks) > 0) {
#ifdef BUSY /* dirties 4 MiB as fast as it can */
        static volatile uint32_t pages[1024][BLOCK / 4];

        for (size_t i = 0; i < 1024; i++)
            pages[i][0]++;
        __asm__ volatile("sti; nop; cli" : : : "memory");
#else
        __asm__ volatile("sti; hlt; cli" : : : "memory");
        pulse('.');
#endif
        work();
    }
}

/* --- the disk ------------------------------------------------------------ */

/* Polling a disk that hangs would slow the emulated host's clock down. */
#ifdef PULSE
#define POLLS_MAX (UINT32_MAX - 1)
#else
#define POLLS_MAX 10000
#endif

/* Waits until it is ready; @data: to give or take some. */
static bool
disk_ready(bool data)
{
    unsigned polls = 0;
    uint8_t status;

    /* Before QEMU retries a failed write, it shows neither busy nor an error.
     */
    while (((status = in8(0x1F7)) & 0x80) != 0 ||
           (data && (status & 0x29) == 0))
        if (++polls > POLLS_MAX && ticks > 0)
            __asm__ volatile("sti; hlt; cli" : : : "memory");
        else if (polls % 32 == 0)
            pulse('.');
    pulse('.');
    return (status & 0x21) == 0;
}

static bool
disk_does(uint8_t command, uint32_t n)
{
    uint32_t sector = n * SECTORS;

    out8(0x3F6, 2); /* no interrupts */
    out8(0x1F6, (uint8_t) (0xE0 | sector >> 24));
    if (!disk_ready(false))
        return false;
    out8(0x1F2, SECTORS);
    out8(0x1F3, (uint8_t) sector);
    out8(0x1F4, (uint8_t) (sector >> 8));
    out8(0x1F5, (uint8_t) (sector >> 16));
    out8(0x1F7, command);
    return true;
}

static bool
disk_read(uint32_t n)
{
    char *at = (char *) &block;
    size_t words;

    if (!disk_does(0x20, n))
        return false;
    for (size_t i = 0; i < SECTORS; i++) {
        if (!disk_ready(true))
            return false;
        words = 256;
        __asm__ volatile("cld; rep insw"
                         : "+D"(at), "+c"(words)
                         : "d"(0x1F0)
                         : "memory");
    }
    return true;
}

static bool
disk_write(uint32_t n)
{
    const char *at = (const char *) &block;
    size_t words;

    if (!disk_does(0x30, n))
        return false;
    for (size_t i = 0; i < SECTORS; i++) {
        if (!disk_ready(true))
            return false;
        words = 256;
        __asm__ volatile("cld; rep outsw"
                         : "+S"(at), "+c"(words)
                         : "d"(0x1F0)
                         : "memory");
    }
    if (!disk_ready(false))
        return false;
    out8(0x1F7, 0xE7); /* flush */
    return disk_ready(false);
}

static uint32_t
crc_of_block(void)
{
    const uint8_t *bytes = (const uint8_t *) &block;
    uint32_t crc = ~0u;

    for (size_t i = 0; i < sizeof block; i++) {
        crc ^= bytes[i];
        for (int bit = 0; bit < 8; bit++)
            crc = crc >> 1 ^ (0xEDB88320u & -(crc & 1));
    }
    return ~crc;
}

/* The last block that an earlier boot has written: it is at its place. */
static uint32_t
end_of_log(void)
{
    uint32_t seq = 0;

    for (uint32_t step = LOG_SIZE; step > 0; step /= 2)
        if (seq + step <= LOG_SIZE && disk_read(seq + step - 1) &&
            block.magic == LOG_MAGIC && block.seq == seq + step)
            seq += step;
    return seq;
}

static bool
append(uint32_t seq)
{
    char *bytes = (char *) &block;

    for (size_t i = 0; i < sizeof block; i++)
        bytes[i] = 0;
    block.magic = LOG_MAGIC;
    block.seq = seq;
    for (size_t i = 0; i < sizeof id; i++)
        block.boot[i] = id[i];
    block.crc = crc_of_block();
    return disk_write((seq - 1) % LOG_SIZE);
}

/* --- all of it ----------------------------------------------------------- */

static uint32_t
pattern(size_t i)
{
    return (uint32_t) i * 2654435761u + (uint8_t) id[0];
}

static uint32_t
check_memory(void)
{
    static size_t at;
    uint32_t bad = 0;

    for (size_t i = 0; i < CHECKED / 4; i++, at = (at + 1) % (FILLED / 4))
        if (memory[at] != pattern(at))
            bad += 4;
    return bad;
}

void
run(void)
{
    uint32_t seq, bad = 0;

    choose_id();
    print("BOOT boot=");
    print(id);
    print("\n");
    for (size_t i = 0; i < FILLED / 4; i++)
        memory[i] = pattern(i);
    seq = end_of_log();
    start_timer();
    for (uint32_t n = 0;; n++) {
        if (append(seq + 1)) {
            seq++;
            pulse('W');
        } else {
            print("DISKERR\n");
        }
        bad += check_memory();
        print("TICK boot=");
        print(id);
        print(" n=");
        print_number(n);
        print(" bad=");
        print_number(bad);
        print(" disk=");
        print_number(seq);
        print("\n");
        sleep_a_second();
    }
}

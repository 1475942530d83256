/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The tour's guest: a UEFI application, because an emulated host takes minutes
 * to boot a Linux.  Every 3 s it writes to its boot partition and prints
 *
 *   TICK boot=ID boots=N bad=WORDS disk=WRITES
 *
 * N is kept in a UEFI variable.  It obeys the power button of a Q35 machine.
 */
#include <stddef.h>
#include <stdint.h>

#define SERIAL       0x3F8
#define PM_STATUS    0x600
#define PM_ENABLE    0x602
#define PM_CONTROL   0x604
#define POWER_BUTTON 0x100
#define POWER_OFF    0x2000
#define TIMER_PERIOD                                                           \
    2500000L /* in 100 ns: interrupts are costly to emulate                    \
              */
#define TIMER_VECTOR 32
#define TICK_PERIODS 12
#define TPL_NOTIFY   16
#define NON_VOLATILE 7
#define FREE_SECTOR  8192

/* UEFI's tables, as arrays of 64-bit words. */
enum { RUNTIME_SERVICES = 11, BOOT_SERVICES = 12 };
enum { GET_VARIABLE = 9, SET_VARIABLE = 11 };
enum { RAISE_TPL = 3, HANDLE_PROTOCOL = 19, SET_WATCHDOG = 32, LOCATE = 40 };
enum { IMAGE_DEVICE = 3, BLOCK_MEDIA = 1, BLOCK_WRITE = 4, SET_PERIOD = 1 };

typedef __attribute__((ms_abi)) uint64_t (*service)(void *, ...);
#define CALL(table, index, first, ...)                                         \
    ((service) (table)[index])((void *) (first), __VA_ARGS__)

static const uint32_t loaded_image[] = {0x5B1B31A1, 0x11D29562, 0xA0003F8E,
                                        0x3B7269C9};
static const uint32_t block_io[] = {0x964E5B21, 0x11D26459, 0xA000398E,
                                    0x3B7269C9};
static const uint32_t timer_arch[] = {0x26BACCB3, 0x11D46F42, 0x8000E7BC,
                                      0x81883CC7};

__attribute__((ms_abi)) void run(void *image, void **system);

static void
out16(uint16_t port, uint16_t value)
{
    __asm__ volatile("outw %0, %1" : : "a"(value), "Nd"(port));
}

static bool
button_is_pressed(void)
{
    uint16_t status;

    __asm__ volatile("inw %1, %0" : "=a"(status) : "Nd"((uint16_t) PM_STATUS));
    return (status & POWER_BUTTON) != 0;
}

static void
say(const char *text)
{
    for (; *text != '\0'; text++)
        __asm__ volatile("outb %0, %1" : : "a"(*text), "Nd"((uint16_t) SERIAL));
}

static void
say_value(const char *name, uint32_t value)
{
    if (value >= 10)
        say_value(name, value / 10);
    else
        say(name);
    say((char[]){(char) ('0' + value % 10), '\0'});
}

/* OVMF's own handler writes to CR8; see tour.sh.  This one only acknowledges.
 */
__asm__(".text\non_timer:\n"
        "    push %rax\n"
        "    mov $0xFEE000B0, %eax\n"
        "    movl $0, (%rax)\n"
        "    pop %rax\n"
        "    iretq\n");

static void
take_timer(void)
{
    struct {
        uint16_t size;
        volatile uint16_t (*gates)[8];
    } __attribute__((packed)) idt;
    uint64_t handler;

    __asm__ volatile("cli; sidt %0; lea on_timer(%%rip), %1"
                     : "=m"(idt), "=r"(handler));
    idt.gates[TIMER_VECTOR][0] = (uint16_t) handler;
    idt.gates[TIMER_VECTOR][3] = (uint16_t) (handler >> 16);
    __asm__ volatile("sti");
}

static uint32_t
count_boot(void **runtime)
{
    static const uint32_t vendor[] = {1, 2, 3, 4};
    uint32_t boots = 0;
    size_t size = sizeof boots;

    CALL(runtime, GET_VARIABLE, u"Boots", vendor, NULL, &size, &boots);
    boots++;
    CALL(runtime, SET_VARIABLE, u"Boots", vendor, NON_VOLATILE, size, &boots);
    return boots;
}

__attribute__((ms_abi)) void
run(void *image, void **system)
{
    void **boot = system[BOOT_SERVICES], **self, **disk, **timer;
    uint32_t id = (uint32_t) __builtin_ia32_rdtsc(), writes = 0;
    uint32_t boots = count_boot(system[RUNTIME_SERVICES]);
    volatile uint32_t memory[4096];

    for (uint32_t i = 0; i < 4096; i++)
        memory[i] = id + i;
    CALL(boot, SET_WATCHDOG, 0, 0L, 0L, NULL);
    CALL(boot, HANDLE_PROTOCOL, image, loaded_image, &self);
    CALL(boot, HANDLE_PROTOCOL, self[IMAGE_DEVICE], block_io, &disk);
    CALL(boot, LOCATE, timer_arch, NULL, &timer);
    CALL(timer, SET_PERIOD, timer, TIMER_PERIOD);
    CALL(boot, RAISE_TPL, TPL_NOTIFY, 0); /* the drivers stop polling */
    take_timer();
    out16(PM_ENABLE, POWER_BUTTON);
    say("\nBOOT\n");
    while (!button_is_pressed()) {
        uint32_t bad = 0;

        if (CALL(disk, BLOCK_WRITE, disk, *(uint32_t *) disk[BLOCK_MEDIA],
                 (uint64_t) FREE_SECTOR, 512L, memory) != 0)
            say("DISKERR\n");
        for (uint32_t i = 0; i < 4096; i++)
            bad += memory[i] != id + i;
        say_value("TICK boot=", id);
        say_value(" boots=", boots);
        say_value(" bad=", bad);
        say_value(" disk=", ++writes);
        say("\n");
        for (int i = 0; i < TICK_PERIODS; i++)
            __asm__ volatile("hlt");
    }
    say("SHUTDOWN\n");
    for (;;)
        out16(PM_CONTROL, POWER_OFF);
}

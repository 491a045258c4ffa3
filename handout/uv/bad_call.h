/*
 * bad_call.h - finds the caller after a call through a bad function pointer.
 *
 * Such a call faults at its target, where backtrace() finds no unwinding
 * information and crashes too. The return address is still where the call put it,
 * so a signal handler can make its context look as it did at the call.
 *
 * Only the hosts' crash handlers include this header, after _GNU_SOURCE.
 */
#ifndef CONCLAVE_UV_BAD_CALL_H
#define CONCLAVE_UV_BAD_CALL_H

#include <signal.h>
#include <stddef.h>
#include <stdint.h>
#include <ucontext.h>

/* If the signal is the fault of fetching an instruction, moves the context back
 * into the call instruction, and returns the address after that instruction.
 * Otherwise returns NULL. A handler that returns must restore the context. */
static inline void *bad_call_undo(const siginfo_t *info, ucontext_t *context)
{
    uintptr_t back = 0;

    if (info->si_code <= 0 ||
        (info->si_signo != SIGSEGV && info->si_signo != SIGBUS))
        return NULL;
#if defined(__linux__) && defined(__x86_64__)
    greg_t *registers = context->uc_mcontext.gregs;

    if ((uintptr_t)info->si_addr == (uintptr_t)registers[REG_RIP]) {
        back = *(const uintptr_t *)registers[REG_RSP];
        registers[REG_RIP] = (greg_t)(back - 1);
        registers[REG_RSP] += (greg_t)sizeof(back);
    }
#elif defined(__linux__) && defined(__aarch64__)
    /* The kernel clears the top byte of the address that it reports. */
    if ((uintptr_t)info->si_addr << 8 == context->uc_mcontext.pc << 8) {
        back = context->uc_mcontext.regs[30];
        context->uc_mcontext.pc = back - 4;
    }
#endif
    return (void *)back;
}

#endif

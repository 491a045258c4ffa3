/*
 * entry.S - what the probes of conclave/stepping/instrument.py call.
 *
 * A probe may be between any two instructions, so it preserves all registers and
 * flags. It passes an address in the first argument register, and its kind and
 * size on the stack. conclave_probe_invariant first looks for the probe in the table
 * of commands/muted.c. The saved registers start with a struct probe_registers.
 */
    .irp name, probe, probe_invariant, is_recorded, saved_register
    .globl conclave_\name
    .hidden conclave_\name
    .endr
    /* A read skips its probe unless the previous probe was recorded. */
    .comm conclave_is_recorded, 1, 1
    .comm conclave_saved_register, 8, 8
    .text

#if defined(__x86_64__)

/* The stack holds the return address, the code, rdi, and the red zone. */
conclave_probe_invariant:
    pushq %rcx
    pushq %rax
    pushq %rdx
    movq sim_record_muted@GOTPCREL(%rip), %rax
    movq 24(%rsp), %rcx
    movzwl %cx, %edx
    leaq (%rdx, %rdx), %rdx
    movq 16(%rax, %rdx, 8), %rax
    leaq (%rcx, %rax), %rcx
    jrcxz 2f
1:  popq %rdx
    popq %rax
    popq %rcx
    jmp conclave_probe
2:  movq sim_record_muted@GOTPCREL(%rip), %rax
    movq (%rax), %rcx
    jrcxz 1b
    leaq -1(%rcx), %rcx
    movq %rcx, (%rax)
    movq 24(%rax, %rdx, 8), %rdx
    movq 8(%rax), %rax
    movq (%rax), %rcx
    leaq (%rcx, %rdx), %rcx
    movq %rcx, (%rax)
    popq %rdx
    popq %rax
    popq %rcx
    movq 16(%rsp), %rdi
    ret $144

conclave_probe:
    pushq %rbp
    movq %rsp, %rbp
    pushq %rax
    lahf
    seto %al
    andq $-16, %rsp
    subq $336, %rsp
    movq %rax, 72(%rsp)
    movq -8(%rbp), %rax
    movq %rax, 0(%rsp)
    movq %rdx, 8(%rsp)
    movq %xmm0, 16(%rsp)
    movq %rcx, 24(%rsp)
    movq %rsi, 32(%rsp)
    .irp n, 8, 9, 10, 11
    movq %r\n, 8 * \n - 24(%rsp)
    .endr
    .irp n, 0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15
    movaps %xmm\n, 80 + 16 * \n(%rsp)
    .endr
    movq 16(%rbp), %rsi
    movq %rbp, %rdx
    movq %rsp, %rcx
    call *sim_record_probe@GOTPCREL(%rip)
    movb %al, conclave_is_recorded(%rip)
    .irp n, 0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15
    movaps 80 + 16 * \n(%rsp), %xmm\n
    .endr
    .irp n, 8, 9, 10, 11
    movq 8 * \n - 24(%rsp), %r\n
    .endr
    movq 32(%rsp), %rsi
    movq 24(%rsp), %rcx
    movq 8(%rsp), %rdx
    movq 72(%rsp), %rax
    addb $127, %al /* restores the overflow flag */
    sahf
    movq 0(%rsp), %rax
    movq 24(%rbp), %rdi
    leave
    ret $144

#elif defined(__aarch64__)

/* The stack holds x0, x30 and the code; the probe itself restores the first two. */
    .macro each_register move
    .irp n, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16, 17, 18
    \move x\n, [sp, 24 + 8 * \n]
    .endr
    .irp n, 0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16, 17, 18, \
            19, 20, 21, 22, 23, 24, 25, 26, 27, 28, 29, 30, 31
    \move q\n, [sp, 176 + 16 * \n]
    .endr
    \move x1, [sp, 8]
    .endm

    .balign 4
conclave_probe_invariant:
    str x1, [sp, 24]
    stp x2, x3, [sp, -16]!
    adrp x1, :got:sim_record_muted
    ldr x1, [x1, :got_lo12:sim_record_muted]
    add x2, x1, w30, uxth 4
    ldp x2, x3, [x2, 16]
    add x2, x2, x30
    cbnz x2, 1f
    ldr x2, [x1]
    cbz x2, 1f
    sub x2, x2, 1
    str x2, [x1]
    ldr x1, [x1, 8]
    ldr x2, [x1]
    add x2, x2, x3
    str x2, [x1]
    ldp x2, x3, [sp], 16
    ldr x1, [sp, 24]
    ret
1:  ldp x2, x3, [sp], 16
    ldr x1, [sp, 24]

conclave_probe:
    stp x29, x30, [sp, -16]!
    mov x29, sp
    sub sp, sp, 688
    each_register str
    ldr x1, [x29, 16]
    str x1, [sp]
    str d0, [sp, 16]
    mrs x1, nzcv
    str x1, [sp, 32]
    ldr x1, [x29, 32]
    mov x2, x29
    mov x3, sp
    bl sim_record_probe
    adrp x1, conclave_is_recorded
    strb w0, [x1, :lo12:conclave_is_recorded]
    ldr x1, [sp, 32]
    msr nzcv, x1
    each_register ldr
    mov sp, x29
    ldp x29, x30, [sp], 16
    ret

#else
#error "the step debugger supports only x86-64 and ARM64"
#endif

    .section .note.GNU-stack, "", %progbits

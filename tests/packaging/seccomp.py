"""Restricts the system calls of this process with libseccomp, as runc and systemd do."""

from __future__ import annotations

import ctypes
from collections.abc import Iterable, Mapping
from typing import Any

SCMP_ACT_ALLOW, SCMP_ACT_ERRNO, SCMP_CMP_MASKED_EQ = 0x7FFF0000, 0x00050000, 7


class Comparison(ctypes.Structure):  # struct scmp_arg_cmp
    _fields_ = [("index", ctypes.c_uint), ("operator", ctypes.c_int), ("mask", ctypes.c_uint64), ("value", ctypes.c_uint64)]


def load(rules: Iterable[Mapping[str, Any]], default_errno: int) -> None:
    """`rules` are like "syscalls" in a container's profile. Calls that this architecture lacks are left out."""
    library = ctypes.CDLL("libseccomp.so.2")
    library.seccomp_init.restype = ctypes.c_void_p
    context = ctypes.c_void_p(library.seccomp_init(SCMP_ACT_ERRNO | default_errno))
    for rule in rules:
        action = SCMP_ACT_ALLOW if rule["action"] == "SCMP_ACT_ALLOW" else SCMP_ACT_ERRNO | rule["errnoRet"]
        comparisons = [Comparison(arg["index"], SCMP_CMP_MASKED_EQ, arg["value"], arg["valueTwo"]) for arg in rule.get("args", [])]
        array = (Comparison * len(comparisons))(*comparisons)
        for name in rule["names"]:
            if (number := library.seccomp_syscall_resolve_name(name.encode())) >= 0:
                assert library.seccomp_rule_add_array(context, action, number, len(comparisons), array) == 0, name
    assert library.seccomp_load(context) == 0


def refuse(name: str, error: int) -> None:
    """Only that system call."""
    library = ctypes.CDLL("libseccomp.so.2")
    library.seccomp_init.restype = ctypes.c_void_p
    context = ctypes.c_void_p(library.seccomp_init(SCMP_ACT_ALLOW))
    number = library.seccomp_syscall_resolve_name(name.encode())
    assert number >= 0 and library.seccomp_rule_add_array(context, SCMP_ACT_ERRNO | error, number, 0, None) == 0, name
    assert library.seccomp_load(context) == 0

"""no_ipv6.py ERRNO PROGRAM [ARGUMENT...]: runs a program that gets no IPv6 sockets.

With EAFNOSUPPORT, this is what systemd's RestrictAddressFamilies does, and what a
program sees on a kernel without IPv6.
"""
import ctypes
import errno
import os
import socket
import sys

# From seccomp.h.
ACT_ALLOW = 0x7FFF0000
ACT_ERRNO = 0x00050000
CMP_EQ = 4


class Comparison(ctypes.Structure):
    _fields_ = [("argument", ctypes.c_uint), ("operator", ctypes.c_int),
                ("value", ctypes.c_uint64), ("unused", ctypes.c_uint64)]


lib = ctypes.CDLL("libseccomp.so.2")
lib.seccomp_init.restype = ctypes.c_void_p
rules = ctypes.c_void_p(lib.seccomp_init(ACT_ALLOW))
action = ACT_ERRNO | getattr(errno, sys.argv[1])
call = lib.seccomp_syscall_resolve_name(b"socket")
is_ipv6 = Comparison(0, CMP_EQ, socket.AF_INET6)
if (lib.seccomp_rule_add_array(rules, action, call, 1, ctypes.byref(is_ipv6)) != 0
        or lib.seccomp_load(rules) != 0):
    sys.exit("no_ipv6.py: cannot load the seccomp filter")
os.execvp(sys.argv[2], sys.argv[2:])

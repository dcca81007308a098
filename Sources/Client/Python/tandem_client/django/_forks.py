"""Gives a process that a task forks its own connections. It could otherwise read the response to another's query."""

from __future__ import annotations

import contextvars
import functools
import os
import weakref

from asgiref.local import Local
from django.core.cache import caches
from django.db import connections
from django.db.backends.base.base import BaseDatabaseWrapper
from django.db.backends.signals import connection_created

# The databases of all threads, because a pool also forks from a thread of its own.
_databases: weakref.WeakSet[BaseDatabaseWrapper] = weakref.WeakSet()
# Closing or collecting these objects could end the parent's sessions.
_inherited: list[object] = []


@functools.cache
def isolate_forks() -> None:
    """The first job calls this, so the forks of `--preload` keep what the application's own hooks open for them."""
    if hasattr(os, "register_at_fork"):
        connection_created.connect(_remember)
        _databases.update(connections.all(initialized_only=True))
        os.register_at_fork(after_in_child=_set_databases_aside)
        os.register_at_fork(after_in_child=_set_caches_aside)


def _remember(connection: BaseDatabaseWrapper, **_: object) -> None:
    _databases.add(connection)


def _set_databases_aside() -> None:
    for database in _databases:
        # A new connection would find an empty database.
        is_in_memory = database.vendor == "sqlite" and database.is_in_memory_db()
        if database.connection is not None and not is_in_memory:
            _inherited.append(database.connection)
            database.connection = None
            _forget_transaction(database)
    for backend in BaseDatabaseWrapper.__subclasses__():
        pools = getattr(backend, "_connection_pools", {})
        _inherited.extend(pools.values())
        pools.clear()


def _forget_transaction(database: BaseDatabaseWrapper) -> None:
    """Django does this when it connects, but `atomic` reads the state before that."""
    database.in_atomic_block = False
    database.atomic_blocks = []
    database.savepoint_ids = []
    database.needs_rollback = False
    database.run_on_commit = []


def _set_caches_aside() -> None:
    # The context has the clients. Removing them would need a lock that another thread may have held at the fork.
    _inherited.append(contextvars.copy_context())
    caches._connections = Local(caches.thread_critical)

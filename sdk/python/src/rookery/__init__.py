"""Clients for the Rookery messaging server. The first client loads the C library.

A backend uses `rookery.server` and `rookery.webhooks`, which need no library.
"""

from . import _build
from ._asyncio import AsyncClient as AsyncClient
from ._blocking import Client as Client
from ._bot import AsyncIncomingMessage as AsyncIncomingMessage
from ._bot import IncomingMessage as IncomingMessage
from ._codes import *  # noqa: F403
from ._library import LibraryError as LibraryError
from .errors import RookeryError as RookeryError
from .models import *  # noqa: F403

__version__: str = _build.VERSION

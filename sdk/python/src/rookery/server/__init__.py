"""The server API, for an application's backend. It does not need the C library.

All types of arguments and results are in `rookery.server.models`.
"""

from . import models
from ._clients import AsyncServerClient, ServerClient
from ._errors import ServerError
from .models import Conversation

__all__ = ["AsyncServerClient", "Conversation", "ServerClient", "ServerError", "models"]

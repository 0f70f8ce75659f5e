"""The base of the package's errors."""


class RookeryError(Exception):
    """A failed call. Decide by `code`, then `reason`. `retry_after` is in seconds."""

    def __init__(
        self,
        code: str,
        message: str,
        *,
        reason: str = "",
        retryable: bool = False,
        retry_after: float = 0.0,
    ) -> None:
        super().__init__(code, message)
        self.code = code
        self.message = message
        self.reason = reason
        self.retryable = retryable
        self.retry_after = retry_after

    def __str__(self) -> str:
        return f"{self.code}: {self.message}"

"""The Rookery SDK."""

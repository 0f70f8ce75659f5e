"""What setup.py has found. It replaces this file in each package that it builds."""

VERSION = "0.0.0"
WHY_NO_LIBRARY = ""

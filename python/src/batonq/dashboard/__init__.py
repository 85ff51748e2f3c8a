"""The dashboard below a path of the application."""

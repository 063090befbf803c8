"""Messages for common mistakes."""

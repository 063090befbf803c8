"""The transport through gateways. It needs nothing but the standard library."""

"""The runtime of `@workflow`. It infers what code meant, and gets no new features."""

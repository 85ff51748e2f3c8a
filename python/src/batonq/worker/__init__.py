"""The worker. Only its link process imports grpcio."""

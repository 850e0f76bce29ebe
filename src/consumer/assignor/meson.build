assignor_sources = files('assignor.c', 'balance.c', 'placement.c', 'pools.c', 'rack_match.c', 'range.c', 'sticky.c', 'uniform.c')

# Producer ids and transactions.
broker_sources += files(
  'api_add_offsets_to_txn.c',
  'api_add_partitions_to_txn.c',
  'api_allocate_producer_ids.c',
  'api_describe_producers.c',
  'api_describe_transactions.c',
  'api_end_txn.c',
  'api_init_producer_id.c',
  'api_list_transactions.c',
  'api_tell_transactions.c',
  'api_txn_offset_commit.c',
  'api_write_txn_markers.c',
)

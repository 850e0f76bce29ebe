consumer_sources += files('kind_table.c')

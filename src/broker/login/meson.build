# What a SASL exchange needs from the broker: users, and the keys of tokens.
broker_sources += files(
  'jwks_keeper.c',
  'sasl_facts.c',
)

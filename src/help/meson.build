# Manual pages, shell completion and suggestions for mistyped words, for both programs.
suggestion_sources = files('suggestion.c', 'wrap.c')
help_sources = suggestion_sources + files('completion.c', 'roff.c')

# The broker serves these files as they are.
console_files = custom_target('console_files',
  input: ['index.html', 'icon.svg', 'style.css', 'access.js', 'api.js', 'app.js', 'archive.js', 'configs.js',
          'diff.js', 'dom.js', 'dots.js', 'fleet.js', 'format.js', 'groups.js', 'messages.js', 'parts.js', 'queues.js',
          'schemas.js', 'search.js', 'topics.js', 'transactions.js', 'value.js'],
  output: 'console_files.c',
  command: [python, files('../../../tools/embed_console.py'), '@OUTPUT@', '@INPUT@'])

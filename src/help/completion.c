/* SPDX-License-Identifier: Apache-2.0
 *
 * completion.c -- see completion.h.
 */
#include "help/completion.h"

#include "base/text.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

static const struct {
    const char *shell;
    const char *text;
} scripts[] = {
    {"bash", "_PROGRAM() {\n"
             "    local line=${COMP_LINE:0:COMP_POINT} words word\n"
             "    read -ra words <<<\"${line//=/ }\"\n"
             "    [[ $line == *[\\ =] ]] && words+=(\"\")\n"
             "    COMPREPLY=()\n"
             "    while IFS=$'\\t' read -r word _; do\n"
             "        COMPREPLY+=(\"$word\")\n"
             "    done < <(printf '%s\\n' \"${words[@]:1}\" | \"$1\" COMMAND words 2>/dev/null)\n"
             "}\n"
             "complete -o default -F _PROGRAM PROGRAM\n"},
    {"zsh", "#compdef PROGRAM\n"
            "_PROGRAM() {\n"
            "    local -a offers\n"
            "    offers=(${(f)\"$(printf '%s\\n' \"${(@)words[2,CURRENT]}\" |\n"
            "        $words[1] COMMAND words 2>/dev/null)\"})\n"
            "    offers=(${${offers%$'\\t'}/$'\\t'/:})\n"
            "    if (( $#offers )); then _describe PROGRAM offers; else _files; fi\n"
            "}\n"
            "if [[ $funcstack[1] == _PROGRAM ]]; then\n"
            "    _PROGRAM\n"
            "else\n"
            "    compdef _PROGRAM PROGRAM\n"
            "fi\n"},
    {"fish",
     "function __PROGRAM_offers\n"
     "    set -l words (commandline -opc)\n"
     "    set -l current (commandline -ct)\n"
     "    printf '%s\\n' $words[2..] \"$current\" | $words[1] COMMAND words 2>/dev/null\n"
     "end\n"
     "complete -c PROGRAM -n '__PROGRAM_offers | string length -q' -fa '(__PROGRAM_offers)'\n"},
};

static void print_filled(const char *text, const char *program, const char *command)
{
    while (*text != 0) {
        if (text_begins_with(text, "PROGRAM")) {
            fputs(program, stdout);
            text += strlen("PROGRAM");
        } else if (text_begins_with(text, "COMMAND")) {
            fputs(command, stdout);
            text += strlen("COMMAND");
        } else {
            putchar(*text++);
        }
    }
}

bool completion_print_script(const char *shell, const char *program, const char *command)
{
    for (size_t i = 0; i < sizeof scripts / sizeof scripts[0]; i++) {
        if (strcmp(scripts[i].shell, shell) == 0) {
            print_filled(scripts[i].text, program, command);
            return true;
        }
    }
    return false;
}

bool completion_read(struct completion *completion)
{
    size_t length = fread(completion->text, 1, sizeof completion->text, stdin);
    if (length == 0 || length == sizeof completion->text) {
        return false;
    }
    completion->text[length - (completion->text[length - 1] == '\n')] = 0;
    completion->count = 0;
    char *rest = completion->text;
    completion->current = strsep(&rest, "\n");
    while (rest != NULL && completion->count < COMPLETION_WORDS_MAX) {
        completion->words[completion->count++] = completion->current;
        completion->current = strsep(&rest, "\n");
    }
    return rest == NULL;
}

void completion_offer(const struct completion *completion, const char *word, const char *help)
{
    size_t length = strcspn(help, "\n");
    const char *stop = strstr(help, ". ");
    if (stop != NULL && stop < help + length) {
        length = (size_t)(stop - help) + 1;
    }
    if (text_begins_with(word, completion->current)) {
        printf("%s\t%.*s\n", word, (int)length, help);
    }
}

void completion_offer_choices(const struct completion *completion, const char *choices)
{
    char copy[256];
    snprintf(copy, sizeof copy, "%s", choices);
    for (char *rest = copy; rest != NULL;) {
        const char *word = strsep(&rest, "|");
        if (islower((unsigned char)*word) || isdigit((unsigned char)*word)) {
            completion_offer(completion, word, "");
        }
    }
}

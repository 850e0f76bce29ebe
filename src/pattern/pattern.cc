/* SPDX-License-Identifier: Apache-2.0
 *
 * pattern.cc -- calls RE2, which has no interface for C.
 */
#include "pattern/pattern.h"

#include <algorithm>
#include <re2/re2.h>
#include <string>
#include <string_view>

struct pattern {
    RE2 compiled;
};

static const char too_large[] = "the expression is too large";

static const char *problem_of(RE2::ErrorCode code)
{
    switch (code) {
    case RE2::ErrorBadEscape:
    case RE2::ErrorTrailingBackslash:
        return "an escape sequence is invalid";
    case RE2::ErrorBadCharClass:
    case RE2::ErrorBadCharRange:
        return "a character class is invalid";
    case RE2::ErrorMissingBracket:
        return "a closing ] is missing";
    case RE2::ErrorMissingParen:
    case RE2::ErrorUnexpectedParen:
        return "a parenthesis has no partner";
    case RE2::ErrorRepeatArgument:
        return "a repetition has nothing to repeat";
    case RE2::ErrorRepeatSize:
    case RE2::ErrorRepeatOp:
        return "a repetition is invalid";
    case RE2::ErrorBadUTF8:
        return "the expression is not UTF-8";
    case RE2::ErrorPatternTooLarge:
        return too_large;
    default:
        return "RE2 does not support this syntax";
    }
}

/* RE2 expands counted repetitions and Unicode classes before its own limit applies.  This function
 * does not parse, so it also counts such text in quotes and brackets. */
static bool expands_too_far(const char *text, size_t length)
{
    size_t classes = 0;
    size_t repetitions = 0;
    size_t count = 0; /* the number before this position */
    for (size_t i = 0; i < length; i++) {
        char c = text[i];
        if (c >= '0' && c <= '9') {
            count = std::min<size_t>(count * 10 + (c - '0'), PATTERN_REPETITIONS_MAX);
        } else if (c != ',' || i + 1 == length || text[i + 1] != '}') {
            repetitions += c == '}' ? count : 0;
            classes += (c == 'p' || c == 'P') && i > 0 && text[i - 1] == '\\';
            count = 0;
        }
    }
    return classes > PATTERN_UNICODE_CLASSES_MAX || repetitions > PATTERN_REPETITIONS_MAX;
}

static bool begins_with(std::string_view text, std::string_view start)
{
    return text.substr(0, start.size()) == start;
}

/* Returns the length of the text up to and with the first end at or after from. */
static size_t length_through(std::string_view text, std::string_view end, size_t from)
{
    size_t found = text.find(end, from);
    return found != std::string_view::npos ? found + end.size() : text.size();
}

/* Returns the length of the class in brackets with which the text begins. */
static size_t class_length(std::string_view text)
{
    size_t at = begins_with(text, "[^") ? 2 : 1;
    for (size_t first = at; at < text.size() && (text[at] != ']' || at == first);) {
        std::string_view rest = text.substr(at);
        bool is_named = begins_with(rest, "[:") && rest.find(":]", 2) != std::string_view::npos;
        at += is_named ? length_through(rest, ":]", 2) : rest[0] == '\\' ? 2 : 1;
    }
    return at + 1;
}

/* Java names a group by (?<name>, and RE2 before 2023 only by (?P<name>. */
static std::string with_old_group_names(std::string_view text)
{
    std::string result;
    while (!text.empty()) {
        size_t length = begins_with(text, "\\Q") ? length_through(text, "\\E", 2)
                        : text[0] == '\\'        ? 2
                        : text[0] == '['         ? class_length(text)
                                                 : 1;
        if (begins_with(text, "(?<") && !begins_with(text, "(?<=") && !begins_with(text, "(?<!")) {
            result += "(?P";
            length = 2;
        } else {
            result += text.substr(0, length);
        }
        text.remove_prefix(std::min(length, text.size()));
    }
    return result;
}

static struct pattern *compile_within(int64_t memory_bytes, const std::string &text,
                                      RE2::Options::Encoding encoding, const char **problem)
{
    RE2::Options options;
    options.set_log_errors(false);
    options.set_never_capture(true);
    options.set_encoding(encoding);
    options.set_max_mem(memory_bytes);
    auto *made = new pattern{{text, options}};
    if (made->compiled.ok()) {
        return made;
    }
    *problem = problem_of(made->compiled.error_code());
    delete made;
    return nullptr;
}

/* RE2 has a single limit for the program and its cache.  Its compiler needs seconds for a program
 * as large as a useful cache, so a trial with little memory comes first. */
static struct pattern *compile_as(const std::string &text, RE2::Options::Encoding encoding,
                                  const char **problem)
{
    struct pattern *trial = compile_within(PATTERN_PROGRAM_BYTES_MAX, text, encoding, problem);
    if (trial == nullptr) {
        return nullptr;
    }
    delete trial;
    return compile_within(PATTERN_MEMORY_BYTES_MAX, text, encoding, problem);
}

bool pattern_text_is_ascii(const char *text, size_t length)
{
    return std::all_of(text, text + length, [](unsigned char c) { return c < 0x80; });
}

/* Latin-1 and UTF-8 agree on ASCII.  But Latin-1 would take the bytes of other characters one by
 * one, and refuses escapes beyond \xff. */
struct pattern *pattern_compile(const char *text, size_t length, enum pattern_alphabet alphabet,
                                const char **problem)
{
    if (length > PATTERN_BYTES_MAX || expands_too_far(text, length)) {
        *problem = too_large;
        return nullptr;
    }
    std::string expression = with_old_group_names({text, length});
    if (alphabet == PATTERN_FOR_ASCII && pattern_text_is_ascii(text, length)) {
        const char *refusal = nullptr;
        struct pattern *small = compile_as(expression, RE2::Options::EncodingLatin1, &refusal);
        if (small != nullptr) {
            return small;
        }
    }
    return compile_as(expression, RE2::Options::EncodingUTF8, problem);
}

void pattern_free(struct pattern *pattern)
{
    delete pattern;
}

bool pattern_matches(const struct pattern *pattern, const char *text, size_t length)
{
    return RE2::FullMatch(re2::StringPiece(text, length), pattern->compiled);
}

size_t pattern_steps(const struct pattern *pattern)
{
    return static_cast<size_t>(pattern->compiled.ProgramSize());
}

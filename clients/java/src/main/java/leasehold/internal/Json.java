package leasehold.internal;

import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** A minimal JSON codec for maps, lists, strings, booleans, numbers and null, so the client needs no dependency. */
public final class Json {
    private final String text;
    private int at;

    private Json(String text) {
        this.text = text;
    }

    /** Parses JSON, with integers as {@code Long}. Throws {@link IllegalArgumentException} if it is malformed. */
    public static Object parse(String text) {
        Json json = new Json(text);
        try {
            Object value = json.value();
            json.require(text.substring(json.at).isBlank());
            return value;
        } catch (IndexOutOfBoundsException e) {
            throw new IllegalArgumentException("unexpected end of JSON", e);
        }
    }

    @SuppressWarnings("unchecked")
    public static Map<String, Object> object(Object value) {
        return (Map<String, Object>) value;
    }

    @SuppressWarnings("unchecked")
    public static List<Map<String, Object>> objects(Object value) {
        return (List<Map<String, Object>>) value;
    }

    /** Appends a value, which must not be or contain a map. Only {@link Fields} writes JSON objects. */
    public static StringBuilder write(StringBuilder out, Object value) {
        if (value instanceof String string) {
            return writeString(out, string);
        }
        if (value instanceof Long number) {
            return out.append(number.longValue());
        }
        if (value instanceof Collection<?> items) {
            int start = out.append('[').length();
            items.forEach(item -> write(out.append(out.length() > start ? "," : ""), item));
            return out.append(']');
        }
        return out.append(value);
    }

    private static StringBuilder writeString(StringBuilder out, String string) {
        int plain = 0;
        while (plain < string.length() && isPlain(string.charAt(plain))) {
            plain++;
        }
        out.append('"').append(string.substring(0, plain));
        for (int at = plain; at < string.length(); at = string.offsetByCodePoints(at, 1)) {
            int c = string.codePointAt(at);
            // Use short escapes, because the size limit for a stored result applies to its JSON.
            int escape = "\"\\\n\r\t".indexOf(c);
            if (escape >= 0) {
                out.append('\\').append("\"\\nrt".charAt(escape));
            } else if (c < ' ' || Character.getType(c) == Character.SURROGATE) {
                // UTF-8 encoding turns an unpaired surrogate into "?", which would make distinct keys collide.
                out.append("\\u").append(Integer.toHexString(0x10000 | c), 1, 5);
            } else {
                out.appendCodePoint(c);
            }
        }
        return out.append('"');
    }

    private static boolean isPlain(char c) {
        return c >= ' ' && c != '"' && c != '\\' && !Character.isSurrogate(c);
    }

    private Object value() {
        return switch (next()) {
            case '{' -> fields();
            case '[' -> items();
            case '"' -> string();
            case 't' -> word("true", Boolean.TRUE);
            case 'f' -> word("false", Boolean.FALSE);
            case 'n' -> word("null", null);
            default -> number();
        };
    }

    private Map<String, Object> fields() {
        Map<String, Object> fields = new LinkedHashMap<>(4, 1);
        at++;
        while (!take('}')) {
            require((fields.isEmpty() || take(',')) && next() == '"');
            String name = string();
            require(take(':'));
            fields.put(name, value());
        }
        return Collections.unmodifiableMap(fields);
    }

    private List<Object> items() {
        List<Object> items = new ArrayList<>(1);
        at++;
        while (!take(']')) {
            require(items.isEmpty() || take(','));
            items.add(value());
        }
        return Collections.unmodifiableList(items);
    }

    private Object word(String word, Object value) {
        require(text.startsWith(word, at));
        at += word.length();
        return value;
    }

    private Object number() {
        int start = at;
        while (at < text.length() && isInNumber(text.charAt(at))) {
            at++;
        }
        try {
            return Long.parseLong(text, start, at, 10);
        } catch (NumberFormatException e) {
            return Double.valueOf(text.substring(start, at));
        }
    }

    private static boolean isInNumber(char c) {
        return c >= '0' && c <= '9' || c == '-' || c == '+' || c == '.' || c == 'e' || c == 'E';
    }

    private String string() {
        int start = ++at;
        while (isPlain(text.charAt(at))) {
            at++;
        }
        if (text.charAt(at) == '"') {
            return text.substring(start, at++);
        }
        StringBuilder out = new StringBuilder().append(text, start, at);
        for (char c = text.charAt(at++); c != '"'; c = text.charAt(at++)) {
            if (c != '\\') {
                out.append(c);
            } else if (text.charAt(at) == 'u') {
                out.append((char) Integer.parseInt(text, at + 1, at + 5, 16));
                at += 5;
            } else {
                out.append("\"\\/\b\f\n\r\t".charAt("\"\\/bfnrt".indexOf(text.charAt(at++))));
            }
        }
        return out.toString();
    }

    /** Skips whitespace and returns the next character. */
    private char next() {
        while (Character.isWhitespace(text.charAt(at))) {
            at++;
        }
        return text.charAt(at);
    }

    private boolean take(char wanted) {
        boolean isThere = next() == wanted;
        at += isThere ? 1 : 0;
        return isThere;
    }

    private void require(boolean isValid) {
        if (!isValid) {
            throw new IllegalArgumentException("malformed JSON at character " + at);
        }
    }
}

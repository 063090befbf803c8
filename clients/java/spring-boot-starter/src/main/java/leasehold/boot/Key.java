package leasehold.boot;

import java.lang.reflect.Method;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.EnumMap;
import java.util.EnumSet;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.Spliterator;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import leasehold.internal.boot.Contents;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.context.expression.BeanFactoryResolver;
import org.springframework.context.expression.MethodBasedEvaluationContext;
import org.springframework.core.DefaultParameterNameDiscoverer;
import org.springframework.core.ParameterNameDiscoverer;
import org.springframework.core.env.PropertyResolver;
import org.springframework.expression.EvaluationContext;
import org.springframework.expression.Expression;
import org.springframework.expression.ExpressionException;
import org.springframework.expression.ParserContext;
import org.springframework.expression.common.CompositeStringExpression;
import org.springframework.expression.common.LiteralExpression;
import org.springframework.expression.spel.ExpressionState;
import org.springframework.expression.spel.SpelNode;
import org.springframework.expression.spel.ast.CompoundExpression;
import org.springframework.expression.spel.ast.Elvis;
import org.springframework.expression.spel.ast.MethodReference;
import org.springframework.expression.spel.ast.OpPlus;
import org.springframework.expression.spel.ast.StringLiteral;
import org.springframework.expression.spel.ast.Ternary;
import org.springframework.expression.spel.ast.VariableReference;
import org.springframework.expression.spel.standard.SpelExpression;
import org.springframework.expression.spel.standard.SpelExpressionParser;
import org.springframework.util.ClassUtils;
import org.springframework.util.ObjectUtils;

/**
 * The key of an annotated method. SpEL turns an unknown variable into null, and null into the text "null". Two
 * callers would then disagree about the key of one thing, so each part of a key is checked by itself.
 */
final class Key {
    private static final SpelExpressionParser PARSER = new SpelExpressionParser();
    private static final ParameterNameDiscoverer NAMES = new DefaultParameterNameDiscoverer();
    /** The text of {@link Object#toString} for an array, for a lambda, or for what may be the name of a class. */
    private static final Pattern IDENTITY = Pattern.compile("(?U)(?:\\[[ZBCSIJFD]|\\[L[\\w.$]++;|\\$\\$Lambda[\\w$/]*+"
            + "|(?<![\\w.$])(?=[\\w.$]*\\p{Lu})(?<class>[\\w.$]++))@[0-9a-f]{4,8}(?![0-9a-f])");
    private static final String SEVERAL = " has several values, which would become one key; give a collection as a part"
            + " of its own, as in orders/#{#ids} or orders/#{#map.keySet()}";

    private final Method method;
    private final String source;
    private final boolean isId;
    /** Each part is a {@link String} or a {@link SpelNode}. */
    private final List<Object> parts = new ArrayList<>();

    Key(Method method, String annotated, PropertyResolver properties) {
        this(method, annotated, properties, false);
    }

    Key(Method method, String annotated, PropertyResolver properties, boolean isId) {
        this.isId = isId;
        this.method = method;
        source = properties.resolveRequiredPlaceholders(annotated);
        if (source.isBlank()) {
            throw new IllegalArgumentException("its key is empty; give a text or an expression");
        }
        if (source.contains("#{")) {
            Expression template = PARSER.parseExpression(source, ParserContext.TEMPLATE_EXPRESSION);
            (template instanceof CompositeStringExpression all ? Arrays.asList(all.getExpressions())
                    : List.of(template)).forEach(this::add);
        } else if (source.matches("[\\w./:-]+[/:-]#\\w.*")) {
            throw new IllegalArgumentException("its key has an expression in a text; write it as in orders/#{#id}");
        } else if (source.matches("(?s)\\s*['@].*|.*[#(].*")) {
            add(PARSER.parseRaw(source));
        } else {
            addText(source);
        }
        if (isId && method.getParameterCount() > 0 && parts.stream().allMatch(String.class::isInstance)) {
            throw new IllegalArgumentException("its key is the same for all calls, so only the first would run; name"
                    + " the message in it, as in payments/#{#id}");
        }
    }

    /** Reads another expression of the same method. Returns null for an empty text. */
    Expression expression(String text) {
        if (text.isEmpty()) {
            return null;
        }
        SpelExpression expression = PARSER.parseRaw(text.replaceFirst("^#\\{(.*)}$", "$1"));
        checkVariables(expression.getAST());
        return expression;
    }

    EvaluationContext context(Object bean, Object[] arguments, BeanFactory beans) {
        var context = new MethodBasedEvaluationContext(bean, method, arguments, NAMES);
        context.setBeanResolver(new BeanFactoryResolver(beans));
        return context;
    }

    boolean isAlways(String key) {
        return parts.equals(List.of(key));
    }

    /** Returns the keys of one call: one key, or one for each element of a collection. */
    List<String> of(Object bean, Object[] arguments, BeanFactory beans) {
        var context = context(bean, arguments, beans);
        List<String> keys = List.of("");
        for (Object part : parts) {
            List<String> texts = part instanceof SpelNode node ? evaluate(node, new ExpressionState(context))
                    : List.of((String) part);
            keys = keys.stream().flatMap(start -> texts.stream().map(start::concat)).toList();
        }
        if (keys.stream().anyMatch(String::isBlank)) {
            throw new IllegalArgumentException(refusal("it is empty"));
        }
        return keys;
    }

    private List<String> evaluate(SpelNode node, ExpressionState state) {
        try {
            checkOperands(node, state);
            return textsOf(node.toStringAST(), node.getValue(state));
        } catch (ExpressionException e) {
            throw new IllegalArgumentException(refusal(e.getMessage()), e);
        }
    }

    /** In {@code #prefix + #id}, SpEL itself makes one text of null or of a collection. */
    private void checkOperands(SpelNode node, ExpressionState state) {
        if (node instanceof Ternary && node.getChild(0).getValue(state) instanceof Boolean isFirst) {
            checkOperands(node.getChild(isFirst ? 1 : 2), state);
        } else if (node instanceof Elvis) {
            Object first = node.getChild(0).getValue(state);
            checkOperands(node.getChild(first == null || first.equals("") ? 1 : 0), state);
        }
        for (int i = 0; node instanceof CompoundExpression && i < node.getChildCount(); i++) {
            if (node.getChild(i) instanceof MethodReference call && call.getName().equals("concat")
                    && call.getChildCount() == 1) {
                String name = call.getChild(0).toStringAST();
                Object argument = call.getChild(0).getValue(state);
                if (isSeveral(argument) && textsOf(name, argument).size() != 1) {
                    throw new IllegalArgumentException(refusal(name + SEVERAL));
                }
            }
        }
        for (int i = 0; node instanceof OpPlus && i < node.getChildCount(); i++) {
            SpelNode operand = node.getChild(i);
            checkOperands(operand, state);
            textOf(operand.toStringAST(), operand.getValue(state));
        }
    }

    private List<String> textsOf(String name, Object value) {
        if (isId && (isSeveral(value) || ObjectUtils.isEmpty(value))) {
            throw new IllegalArgumentException(refusal(name + " is empty or a collection; give each message one id"));
        }
        if (isSeveral(value)) {
            return Arrays.stream(value instanceof Collection<?> all ? all.toArray() : ObjectUtils.toObjectArray(value))
                    .flatMap(each -> textsOf("an element of " + name, each).stream()).toList();
        }
        return List.of(textOf(name, value));
    }

    private String textOf(String name, Object value) {
        if (value == null) {
            throw new IllegalArgumentException(refusal(name + " is null"));
        }
        Object content = value instanceof Optional<?> optional ? optional.orElse(null) : value;
        if (isSeveral(content) || content instanceof Map) {
            throw new IllegalArgumentException(refusal(name + SEVERAL));
        }
        String text = value.toString();
        // A text that the expression only reads is data, whatever it looks like. Calls and operators have brackets.
        boolean isData = value instanceof CharSequence && !name.contains("(");
        if (!isData && hasIdentity(value, text)) {
            throw new IllegalArgumentException(refusal(name + " is or contains an object without `toString`, so equal"
                    + " things would have different keys; use its id"));
        }
        // The text of several elements has a comma. A record's own `toString` may omit or sort them.
        if (text.contains(", ")
                && Contents.of(value).stream().anyMatch(part -> isUnsorted(part) && text.contains(part.toString()))) {
            throw new IllegalArgumentException(refusal(name + " contains an unsorted Set or Map, so equal things would"
                    + " have different keys; use its id, or a TreeSet or a TreeMap"));
        }
        return text;
    }

    private static boolean isUnsorted(Object value) {
        Object keys = value instanceof Map<?, ?> map ? map.keySet() : value;
        return keys instanceof Set<?> set && set.size() > 1 && !(value instanceof EnumSet || value instanceof EnumMap)
                && !set.spliterator().hasCharacteristics(Spliterator.SORTED);
    }

    /** Bytes and characters are one value, such as a hash. */
    private static boolean isSeveral(Object value) {
        return value instanceof Collection
                || ObjectUtils.isArray(value) && !(value instanceof byte[] || value instanceof char[]);
    }

    /** Only the text shows what a record, an {@code Optional} or a generated {@code toString} has included. */
    private boolean hasIdentity(Object value, String text) {
        for (Matcher found = IDENTITY.matcher(text); found.find();) {
            String name = found.group("class");
            if (name == null || ClassUtils.isPresent(name, method.getDeclaringClass().getClassLoader())) {
                return true;
            }
        }
        return text.startsWith(value.getClass().getName() + "@");
    }

    private String refusal(String why) {
        return Plans.nameOf(method) + " is not called, because its " + (isId ? "@Idempotent" : "@Locked") + " key \""
                + source + "\" has no value: " + why;
    }

    private void add(Expression expression) {
        if (expression instanceof LiteralExpression text) {
            addText(text.getValue());
        } else {
            SpelNode node = ((SpelExpression) expression).getAST();
            checkVariables(node);
            split(node);
        }
    }

    /** The form of a route, {@code orders/{id}}, would give all orders one lock. */
    private void addText(String text) {
        for (String name : Objects.requireNonNullElse(NAMES.getParameterNames(method), new String[0])) {
            if (text.contains("{" + name + "}")) {
                throw new IllegalArgumentException("its key has {" + name + "} as a text; write #{#" + name
                        + "} for the parameter, or #{'{" + name + "}'} for the text");
            }
        }
        parts.add(text);
    }

    private void split(SpelNode node) {
        if (isJoinedText(node)) {
            split(node.getChild(0));
            split(node.getChild(1));
        } else {
            parts.add(node);
        }
    }

    /** Any other {@code +} may be a sum. */
    private static boolean isJoinedText(SpelNode node) {
        return node instanceof OpPlus && node.getChildCount() == 2 && (isText(node.getChild(0))
                || isText(node.getChild(1)));
    }

    private static boolean isText(SpelNode node) {
        return node instanceof StringLiteral || isJoinedText(node);
    }

    private void checkVariables(SpelNode node) {
        if (node instanceof VariableReference) {
            checkVariable(node.toStringAST().substring(1));
        }
        for (int i = 0; i < node.getChildCount(); i++) {
            checkVariables(node.getChild(i));
        }
    }

    private void checkVariable(String name) {
        String[] names = NAMES.getParameterNames(method);
        Set<String> known = new HashSet<>(List.of("root", "this"));
        for (int i = 0; i < method.getParameterCount(); i++) {
            known.addAll(List.of("p" + i, "a" + i, names == null ? "p" + i : names[i]));
        }
        if (!known.contains(name)) {
            throw new IllegalArgumentException("its key names #" + name + (names == null
                    ? ", but the class has no names of parameters; compile it with -parameters, or write #p0, #p1"
                    : ", but its parameters are " + Arrays.toString(names)));
        }
    }
}

package leasehold.boot;

import java.lang.reflect.Method;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.context.expression.BeanFactoryResolver;
import org.springframework.context.expression.MethodBasedEvaluationContext;
import org.springframework.core.DefaultParameterNameDiscoverer;
import org.springframework.core.ParameterNameDiscoverer;
import org.springframework.core.env.PropertyResolver;
import org.springframework.expression.Expression;
import org.springframework.expression.ExpressionException;
import org.springframework.expression.ParserContext;
import org.springframework.expression.common.CompositeStringExpression;
import org.springframework.expression.common.LiteralExpression;
import org.springframework.expression.spel.ExpressionState;
import org.springframework.expression.spel.SpelNode;
import org.springframework.expression.spel.ast.OpPlus;
import org.springframework.expression.spel.ast.StringLiteral;
import org.springframework.expression.spel.ast.VariableReference;
import org.springframework.expression.spel.standard.SpelExpression;
import org.springframework.expression.spel.standard.SpelExpressionParser;
import org.springframework.util.ClassUtils;

/**
 * The key of a {@link Locked} method. SpEL turns an unknown variable into null, and null into the text "null". Two
 * callers would then disagree about the key of one thing, so each part of a key is checked by itself.
 */
final class Key {
    private static final SpelExpressionParser PARSER = new SpelExpressionParser();
    private static final ParameterNameDiscoverer NAMES = new DefaultParameterNameDiscoverer();
    private static final ClassValue<Boolean> HAS_OWN_TEXT = new ClassValue<>() {
        @Override
        protected Boolean computeValue(Class<?> type) {
            return ClassUtils.getMethod(type, "toString").getDeclaringClass() != Object.class;
        }
    };

    private final Method method;
    private final String source;
    /** Each part is a {@link String} or a {@link SpelNode}. */
    private final List<Object> parts = new ArrayList<>();

    Key(Method method, String annotated, PropertyResolver properties) {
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
    }

    /** Returns the key of one call. */
    String of(Object bean, Object[] arguments, BeanFactory beans) {
        var context = new MethodBasedEvaluationContext(bean, method, arguments, NAMES);
        context.setBeanResolver(new BeanFactoryResolver(beans));
        StringBuilder key = new StringBuilder();
        for (Object part : parts) {
            key.append(part instanceof SpelNode node ? textOf(node, new ExpressionState(context)) : part);
        }
        if (key.toString().isBlank()) {
            throw new IllegalArgumentException(refusal("it is empty"));
        }
        return key.toString();
    }

    private String textOf(SpelNode node, ExpressionState state) {
        Object value;
        try {
            value = node.getValue(state);
        } catch (ExpressionException e) {
            throw new IllegalArgumentException(refusal(e.getMessage()), e);
        }
        if (value == null) {
            throw new IllegalArgumentException(refusal(node.toStringAST() + " is null"));
        }
        checkText(node, value);
        return value.toString();
    }

    private void checkText(SpelNode node, Object value) {
        if (!HAS_OWN_TEXT.get(value.getClass())) {
            throw new IllegalArgumentException(refusal(node.toStringAST() + " has a " + value.getClass().getSimpleName()
                    + " without `toString`, so equal things would have different keys; use its id"));
        }
        if (value instanceof Collection<?> all) {
            all.stream().filter(Objects::nonNull).forEach(each -> checkText(node, each));
        }
    }

    private String refusal(String why) {
        return Plans.nameOf(method) + " is not called, because its @Locked key \"" + source + "\" has no value: " + why;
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

package leasehold;

import com.sun.source.tree.ClassTree;
import com.sun.source.tree.CompilationUnitTree;
import com.sun.source.tree.MethodTree;
import com.sun.source.tree.ModifiersTree;
import com.sun.source.tree.Tree;
import com.sun.source.tree.VariableTree;
import com.sun.source.util.JavacTask;
import com.sun.source.util.Trees;
import java.io.IOException;
import java.lang.annotation.Target;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import javax.lang.model.element.Element;
import javax.lang.model.element.ElementKind;
import javax.lang.model.element.ExecutableElement;
import javax.lang.model.element.Modifier;
import javax.lang.model.element.Parameterizable;
import javax.lang.model.element.TypeElement;
import javax.tools.DiagnosticCollector;
import javax.tools.JavaCompiler;
import javax.tools.StandardJavaFileManager;
import javax.tools.ToolProvider;

/**
 * Prints the public API of the sources in some folders, with a line for each type, member and property.
 * tools/client-api.sh compares these lines with those of each release.
 */
final class Exports {
    private static final Set<Modifier> SHOWN = Set.of(Modifier.PROTECTED, Modifier.STATIC, Modifier.ABSTRACT);

    private Exports() {
    }

    public static void main(String[] arguments) throws IOException {
        List<Path> sources = new ArrayList<>();
        for (String folder : arguments) {
            try (Stream<Path> all = Files.walk(Path.of(folder))) {
                all.filter(path -> path.toString().endsWith(".java"))
                        .filter(path -> !path.endsWith("module-info.java")).forEach(sources::add);
            }
        }
        JavaCompiler compiler = ToolProvider.getSystemJavaCompiler();
        try (StandardJavaFileManager files = compiler.getStandardFileManager(null, null, StandardCharsets.UTF_8)) {
            // The libraries of the adapters are missing. Their types keep the names that the source gives them.
            JavacTask task = (JavacTask) compiler.getTask(null, files, new DiagnosticCollector<>(),
                    List.of("-proc:none"), null, files.getJavaFileObjectsFromPaths(sources));
            for (CompilationUnitTree unit : task.parse()) {
                String name = unit.getPackageName().toString();
                for (Tree tree : unit.getTypeDecls()) {
                    if (tree instanceof ClassTree type && !name.startsWith("leasehold.internal")) {
                        String whole = name + "." + type.getSimpleName();
                        print(task.getElements().getTypeElement(whole), Trees.instance(task));
                    }
                }
            }
        }
    }

    private static void print(TypeElement type, Trees trees) {
        if (!isVisible(type)) {
            return;
        }
        System.out.println(type + " is " + modifiers(type) + generics(type) + type.getKind());
        ClassTree source = trees.getTree(type);
        Stream.concat(Stream.ofNullable(source.getExtendsClause()), source.getImplementsClause().stream())
                .forEach(parent -> System.out.println(type + " is a " + parent));
        if (!type.getModifiers().contains(Modifier.FINAL) && !type.getModifiers().contains(Modifier.SEALED)
                && type.getKind() != ElementKind.ANNOTATION_TYPE) {
            // A new abstract method breaks the subclasses of users, so it must change a line.
            System.out.println(type + " can be extended with " + type.getEnclosedElements().stream()
                    .filter(member -> member instanceof ExecutableElement)
                    .filter(member -> member.getModifiers().contains(Modifier.ABSTRACT))
                    .map(member -> member.getSimpleName().toString()).sorted().toList());
        }
        Stream.ofNullable(type.getAnnotation(Target.class)).flatMap(target -> Stream.of(target.value()))
                .forEach(place -> System.out.println(type + " annotates " + place));
        argument(source.getModifiers(), "ConfigurationProperties").ifPresent(it -> printProperties(it, source));
        for (Element member : type.getEnclosedElements()) {
            if (member instanceof TypeElement inner) {
                print(inner, trees);
            } else if (isVisible(member) && member instanceof ExecutableElement method) {
                List<String> thrown = method.getThrownTypes().stream().map(Object::toString).sorted().toList();
                System.out.println(type + "." + method.getSimpleName() + parameters(method) + " is " + modifiers(method)
                        + generics(method) + method.getReturnType() + (thrown.isEmpty() ? "" : " throws " + thrown));
                if (method.getDefaultValue() != null) {
                    System.out.println(type + "." + method + " has the default " + method.getDefaultValue());
                }
            } else if (isVisible(member) && member.getKind().isField()) {
                System.out.println(type + "." + member + " is " + modifiers(member) + member.asType());
            }
        }
    }

    /** Prints the components of a record, or the parameters of its bound constructor, as Spring Boot names them. */
    private static void printProperties(String prefix, ClassTree source) {
        List<? extends Tree> bound = source.getMembers();
        for (Tree member : source.getMembers()) {
            if (member instanceof MethodTree it && argument(it.getModifiers(), "ConstructorBinding").isPresent()) {
                bound = it.getParameters();
            }
        }
        for (Tree member : bound) {
            if (member instanceof VariableTree field && !field.getModifiers().getFlags().contains(Modifier.STATIC)) {
                String name = field.getName().toString().replaceAll("[A-Z]", "-$0").toLowerCase(Locale.ROOT);
                System.out.println("property " + prefix + "." + name
                        + argument(field.getModifiers(), "DefaultValue").map(it -> " = \"" + it + "\"").orElse(""));
            }
        }
    }

    /** The text in the annotation of this name. It comes from the source, because Spring is missing. */
    private static Optional<String> argument(ModifiersTree modifiers, String annotation) {
        return modifiers.getAnnotations().stream().filter(it -> it.getAnnotationType().toString().equals(annotation))
                .map(it -> it.toString().replaceAll("^[^\"]*\"|\"[^\"]*$", "")).findAny();
    }

    private static boolean isVisible(Element element) {
        return element.getModifiers().contains(Modifier.PUBLIC) || element.getModifiers().contains(Modifier.PROTECTED);
    }

    private static String modifiers(Element element) {
        return element.getModifiers().stream().filter(SHOWN::contains).map(modifier -> modifier + " ")
                .collect(Collectors.joining());
    }

    private static String generics(Parameterizable element) {
        return element.getTypeParameters().stream().map(it -> "<" + it + " extends " + it.getBounds() + "> ")
                .collect(Collectors.joining());
    }

    private static String parameters(ExecutableElement method) {
        String list = method.getParameters().stream().map(parameter -> parameter.asType().toString())
                .collect(Collectors.joining(", ", "(", ")"));
        return method.isVarArgs() ? list.replace("[])", "...)") : list;
    }
}

package leasehold.boot;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayOutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import javax.tools.ToolProvider;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The example application runs the README's service and its test. */
class ReadmeTest {
    @Test
    void theExamplesCompile(@TempDir Path folder) throws Exception {
        String examples = Pattern.compile("(?s)```java\n(.*?)```").matcher(Files.readString(Path.of("README.md")))
                .results().map(block -> block.group(1)).collect(Collectors.joining());
        String ofClient = Files.readString(Path.of("../README.md")).replaceFirst("(?s).*(class Bank.*?)```.*", "$1");
        Path source = Files.writeString(folder.resolve("Examples.java"), """
                import static org.junit.jupiter.api.Assertions.*;
                import java.sql.*;
                import java.util.List;
                import javax.sql.DataSource;
                import leasehold.Leasehold;
                import leasehold.boot.*;
                import leasehold.jdbc.Database;
                import org.junit.jupiter.api.Test;
                import org.springframework.beans.factory.annotation.Autowired;
                import org.springframework.boot.test.context.SpringBootTest;
                import org.springframework.jdbc.core.JdbcTemplate;
                import org.springframework.scheduling.annotation.Scheduled;
                import org.springframework.stereotype.*;
                """ + examples + ofClient);
        ByteArrayOutputStream errors = new ByteArrayOutputStream();
        int code = ToolProvider.getSystemJavaCompiler().run(null, errors, errors, "-proc:none", source.toString());
        assertThat(code).as(errors.toString()).isZero();
        assertThat(folder.resolve("OrdersTest.class")).exists();
    }
}

package leasehold.internal.boot;

import static java.util.Objects.requireNonNullElse;
import static leasehold.internal.boot.Address.require;
import static leasehold.internal.boot.Address.text;

import java.net.URLDecoder;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.springframework.boot.context.properties.bind.Bindable;
import org.springframework.boot.context.properties.bind.Binder;

/** Translates {@code spring.data.redis} to a store URL. As in Spring Boot, Sentinel takes precedence over Cluster. */
public final class RedisAddress {
    private static final String PREFIX = "spring.data.redis.";
    private static final Pattern URL = Pattern.compile("redis(?<tls>s)?://(?:(?:(?<user>[^:/@]*):)?"
            + "(?<password>[^/@]*)@)?(?<host>" + Address.HOST + ")(?:/(?<database>\\d+)?)?");

    private RedisAddress() {
    }

    public static Address of(Binder binder) {
        require(text(binder, PREFIX + "ssl.bundle") == null, PREFIX + "ssl.bundle is not supported. Pass PEM files in"
                + " the `ca`, `cert` and `key` options of a rediss: URL");
        require(nodes(binder, "masterreplica").isEmpty(), PREFIX + "masterreplica does not identify the primary");
        boolean hasTls = binder.bind(PREFIX + "ssl.enabled", Boolean.class).orElse(false);
        String given = text(binder, PREFIX + "url");
        if (given != null) {
            Matcher url = URL.matcher(given);
            require(url.matches() && !given.matches(".*%(?!\\p{XDigit}{2}).*"),
                    PREFIX + "url does not have the form redis://USER:PASSWORD@HOST:PORT/DATABASE");
            return new Address(url(binder, hasTls || url.group("tls") != null, url.group("host"),
                    requireNonNullElse(url.group("database"), "0")), decode(url.group("user")),
                    decode(url.group("password")));
        }
        String host = requireNonNullElse(text(binder, PREFIX + "host"), "");
        String server = (host.matches("[^\\[]*:.*") ? "[" + host + "]" : host) + ":"
                + binder.bind(PREFIX + "port", Integer.class).orElse(6379);
        String database = binder.bind(PREFIX + "database", Integer.class).orElse(0).toString();
        return new Address(url(binder, hasTls, server, database), text(binder, PREFIX + "username"),
                text(binder, PREFIX + "password"));
    }

    private static String url(Binder binder, boolean hasTls, String server, String database) {
        if (hasTls) {
            Address.rejectCustomTrustStore("ca");
        }
        String scheme = hasTls ? "rediss" : "redis";
        String sentinels = nodes(binder, "sentinel");
        String group = text(binder, PREFIX + "sentinel.master");
        require(sentinels.isEmpty() == (group == null), PREFIX + "sentinel needs both `master` and `nodes`");
        if (group != null) {
            Map<String, String> login = new TreeMap<>();
            login.put("sentinel_user", text(binder, PREFIX + "sentinel.username"));
            login.put("sentinel_password", text(binder, PREFIX + "sentinel.password"));
            login.values().removeIf(Objects::isNull);
            return scheme + "+sentinel://" + sentinels + "/" + Address.encode(group) + "/" + database
                    + Address.query(login);
        }
        String cluster = nodes(binder, "cluster");
        // Require a host. With Spring's default of localhost, instances would not exclude each other.
        require(!cluster.isEmpty() || server.matches(Address.HOST), PREFIX + "host is missing or invalid");
        return cluster.isEmpty() ? scheme + "://" + server + "/" + database : scheme + "+cluster://" + cluster;
    }

    private static String nodes(Binder binder, String kind) {
        String name = PREFIX + kind + ".nodes";
        String nodes = String.join(",", binder.bind(name, Bindable.listOf(String.class)).orElse(List.of()));
        require(nodes.isEmpty() || nodes.matches(Address.HOSTS), name + " is not a list of HOST:PORT");
        return nodes;
    }

    private static String decode(String part) {
        return part == null || part.isEmpty() ? null
                : URLDecoder.decode(part.replace("+", "%2B"), StandardCharsets.UTF_8);
    }
}

package leasehold.internal.boot;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.net.URLEncoder;
import java.util.Map;
import java.util.StringJoiner;
import java.util.regex.Pattern;
import org.springframework.boot.context.properties.bind.Bindable;
import org.springframework.boot.context.properties.bind.Binder;

/** A store's URL and login. The user and the password may be null. */
public record Address(String url, String user, String password) {
    static final String HOST = "(?:[\\w.-]+|\\[[\\p{XDigit}:.]+])(?::\\d+)?";
    static final String HOSTS = HOST + "(?:," + HOST + ")*";
    private static final Pattern LOGIN = Pattern.compile("://[^/@]*:[^/]*@|[?&](password(_file)?|credentials_file)=");

    /** Whether the URL contains a password or names a password file. */
    public boolean hasOwnLogin() {
        return LOGIN.matcher(url).find();
    }

    @Override
    public String toString() {
        return "Address";
    }

    /** Returns the first of these properties that is not empty, or null. */
    static String text(Binder binder, String... names) {
        for (String name : names) {
            String value = binder.bind(name, String.class).orElse("");
            if (!value.isEmpty()) {
                return value;
            }
        }
        return null;
    }

    static Map<String, String> below(Binder binder, String name) {
        return binder.bind(name, Bindable.mapOf(String.class, String.class)).orElse(Map.of());
    }

    static String encode(String part) {
        return URLEncoder.encode(part, UTF_8).replace("+", "%20");
    }

    static String query(Map<String, String> options) {
        StringJoiner query = new StringJoiner("&", "?", "").setEmptyValue("");
        options.forEach((name, value) -> query.add(encode(name) + "=" + encode(value)));
        return query.toString();
    }

    /** Rejects a custom JVM trust store, because the child process would use the system's authorities instead. */
    static void rejectCustomTrustStore(String option) {
        require(System.getProperty("javax.net.ssl.trustStore") == null, "javax.net.ssl.trustStore is not supported."
                + " Pass the CA certificate as a PEM file in the option `" + option + "`");
    }

    /** Throws unless valid. The reason must not include a property's value, which may contain a password. */
    static void require(boolean isValid, String reason) {
        if (!isValid) {
            throw new IllegalStateException("Cannot use leasehold.store-from: " + reason + ". Instead, set"
                    + " leasehold.store to the store's URL, and put the login in leasehold.username and"
                    + " leasehold.password");
        }
    }
}

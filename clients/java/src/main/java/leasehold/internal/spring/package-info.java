/** The only internal code that requires spring-tx. It is not part of the API. */
package leasehold.internal.spring;

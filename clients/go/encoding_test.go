package leasehold

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"math"
	"math/big"
	"net/http"
	"reflect"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"
)

type money struct{ cents int }

type writeOnly struct{ cents int }

func (w writeOnly) MarshalJSON() ([]byte, error) { return json.Marshal(map[string]int{"c": w.cents}) }

// replayOf stores a text as another client would, and replays it.
func replayOf[T any](t *testing.T, c *Client, stored string) (T, error) {
	t.Helper()
	key := Payload(stored + reflect.TypeOf(new(T)).String()).value.(string)
	want(t, check(c.acquire(background, onKey("idempotent", key), []Option{long})).finish([]byte(stored)), nil)
	return Idempotent[T](background, c, key, nil)
}

func TestAReplayKeepsTheDigitsOfANumber(t *testing.T) {
	t.Parallel()
	c := open(t, "memory:")
	for text, wanted := range map[string]any{
		"900": 900.0, "0.1": 0.1, "10.0": 10.0, "1e+30": 1e30, "9007199254740992": float64(1 << 53),
		"9007199254740993": nil, "1152921504606846976": nil, "-1152921504606847000": nil, "0.12345678901234567891": nil, "1e999": nil,
	} {
		if wanted == nil {
			wanted = json.Number(text)
		}
		equal(t, check(replayOf[any](t, c, text)), wanted)
		equal(t, check(replayOf[map[string]any](t, c, `{"a":[`+text+`]}`))["a"].([]any)[0], wanted)
		type inner struct{ N any }
		equal(t, check(replayOf[map[int]struct{ inner }](t, c, `{"1":{"N":`+text+`}}`))[1].N, wanted)
	}
	equal(t, check(replayOf[any](t, c, "1 of 2")), any("1 of 2"))
}

func TestTypedResultsOfOtherLanguagesAreRead(t *testing.T) {
	t.Parallel()
	c := open(t, "memory:")
	equal(t, check(replayOf[string](t, c, "leasehold-result/1 python [\"a b\"]\n\"9.50\"")), "9.50")
	equal(t, check(replayOf[uint64](t, c, "leasehold-result/1 node n\n18446744073709551615")), math.MaxUint64)
	want(t, errOf(replayOf[string](t, c, "leasehold-result/2 node n\n1")), ErrNoResult)
	want(t, errOf(replayOf[any](t, c, "leasehold-result/10\n1")), ErrNoResult)
}

// metadata has the shape of the AWS SDK's middleware.Metadata.
type metadata struct{ values map[any]any }

type sdkOutput struct {
	ID             string
	ResultMetadata metadata
}

func openLogged(t *testing.T) (*Client, *transcript) {
	log := new(transcript)
	return openWith(t, Config{Store: "memory:", Logger: slog.New(slog.NewTextHandler(log, nil))}), log
}

func TestAResultWithHiddenContentOnlyWarns(t *testing.T) {
	t.Parallel()
	c, log := openLogged(t)
	output := sdkOutput{"m-1", metadata{map[any]any{"request": 1}}}
	equal(t, len(check(Idempotent(background, c, "k", returning(output), long)).ResultMetadata.values), 1)
	equal(t, log.count("metadata.values"), 1)
	equal(t, check(Idempotent[sdkOutput](background, c, "k", nil)).ID, "m-1")
	equal(t, check(replayOf[*sdkOutput](t, c, `{"ID":"old","ResultMetadata":{}}`)).ID, "old")
	equal(t, log.count("level=WARN"), 1)
	for i, value := range []any{money{9}, &struct{ Sum money }{money{9}}, errors.New("declined"), strings.NewReader("a")} {
		equal(t, check(Idempotent(background, c, strconv.Itoa(i), returning(value), long)), value)
		equal(t, string(encode(check(Idempotent[any](background, c, strconv.Itoa(i), nil)))), string(encode(value)))
	}
}

func TestAReplayThatLosesContentOnlyWarns(t *testing.T) {
	t.Parallel()
	c, log := openLogged(t)
	check(replayOf[struct{}](t, c, `{"Cents":9}`))
	check(replayOf[struct{ Fee int }](t, c, `{"Fee":0}`))
	equal(t, log.count("level=WARN"), 0)
	equal(t, check(replayOf[money](t, c, `{}`)), money{})
	equal(t, check(replayOf[[]writeOnly](t, c, `[{"c":9}]`))[0], writeOnly{})
	equal(t, check(replayOf[*struct{ Renamed int }](t, c, `{"Cents":9}`)).Renamed, 0)
	equal(t, [3]int{log.count("money.cents"), log.count("writeOnly.cents"), log.count("Renamed")}, [3]int{1, 1, 1})
	want(t, errOf(replayOf[int](t, c, `{"Cents":9}`)), ErrNoResult)
}

type pointerWriteOnly struct{ cents int }

func (w *pointerWriteOnly) MarshalJSON() ([]byte, error) { return json.Marshal(w.cents) }

func TestAPointersEncodingIsUsedIfItCanBeReplayed(t *testing.T) {
	t.Parallel()
	c := open(t, "memory:")
	for _, n := range []int64{9, 1} {
		sum := check(Idempotent(background, c, "big", returning(*big.NewInt(n)), long))
		equal(t, sum.Int64(), 9)
		check(Idempotent(background, c, "write-only", returning(pointerWriteOnly{9}), long))
	}
}

func TestAPayloadWithHiddenContentKeepsItsHash(t *testing.T) {
	t.Parallel()
	body := bytes.NewBufferString("a")
	c, log := openLogged(t)
	for i, row := range []struct {
		payload any
		json    string
	}{
		{struct{ ID, Log any }{1, slog.Default()}, `{"ID":1,"Log":{}}`},
		{body, `{}`}, {io.NopCloser(body), `{"Reader":{}}`}, {http.NoBody, `{}`}, {struct{ money }{}, `{}`}, {*big.NewInt(9), `{}`},
		{map[string]any{"a": []any{1, &money{9}}}, `{"a":[1,{}]}`},
	} {
		check(Idempotent(background, c, strconv.Itoa(i), returning(1), Payload(row.payload), long))
		equal(t, check(Idempotent(background, c, strconv.Itoa(i), returning(2), Payload(row.json))), 1)
	}
	equal(t, [3]int{log.count("slog.Logger."), log.count("bytes.Buffer."), log.count("money.cents")}, [3]int{1, 1, 1})
}

func TestAPayloadThatJSONCoversHasNoWarning(t *testing.T) {
	t.Parallel()
	type inner struct{ A int }
	type tagged struct {
		inner
		sync.Mutex
		cache int `json:"-"`
	}
	type Cycle struct{ *Cycle } // JSON skips the embedded field
	cycle := new(Cycle)
	cycle.Cycle = cycle
	for text, payload := range map[string]any{
		`{}`: cycle, `null`: nil, `9`: big.NewInt(9), `{"c":9}`: writeOnly{9}, `{"A":1}`: &tagged{inner: inner{1}, cache: 2},
		`["1970-01-01T00:00:00Z"]`: []time.Time{time.Unix(0, 0).UTC()},
	} {
		equal(t, Payload(payload), Payload(text))
	}
}

func TestAFieldThatJSONOmitsIsLoggedOnce(t *testing.T) {
	t.Parallel()
	c, log := openLogged(t)
	type order struct{ ID, cents int }
	for _, key := range []string{"a", "b"} {
		check(Idempotent(background, c, key, returning(order{1, 9}), Payload(order{1, 9}), long))
		equal(t, check(Idempotent[order](background, c, key, nil, Payload(`{"ID":1}`))).ID, 1)
	}
	check(Idempotent(background, c, "c", returning("\xff"), long))
	equal(t, [2]int{log.count("order.cents"), log.count("UTF-8")}, [2]int{2, 1})
}

func TestANestedIdTimesOutAsInProgress(t *testing.T) {
	t.Parallel()
	c, log := openLogged(t)
	for warnings, wait := range []time.Duration{0, time.Second} {
		_, err := Idempotent(background, c, "k", func(ctx context.Context, _ uint64) (int, error) {
			return Idempotent(ctx, c, "k", returning(1), Wait(wait))
		}, long)
		want(t, err, ErrInProgress)
		equal(t, errors.Is(err, ErrNested), false)
		equal(t, log.count("own key"), warnings)
	}
}

func TestAGoroutineOfTheWorkGetsItsResult(t *testing.T) {
	t.Parallel()
	c, log := openLogged(t)
	var replayed int
	var ended <-chan error
	check(Idempotent(background, c, "k", func(ctx context.Context, _ uint64) (int, error) {
		ended = later(func() (err error) {
			ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), patience)
			defer cancel()
			replayed, err = Idempotent(ctx, c, "k", returning(2), Wait(patience))
			return err
		})
		eventually(t, func() bool { return len(ended) > 0 || log.count("own key") > 0 })
		return 1, nil
	}, long))
	want(t, receive(t, ended), nil)
	equal(t, replayed, 1)
}

func TestNoResultOfAnInnerIdDoesNotSayDone(t *testing.T) {
	t.Parallel()
	c := open(t, "memory:")
	_, err := Idempotent(background, c, "outer", func(ctx context.Context, _ uint64) (int, error) {
		return 0, errors.Join(io.EOF, errOf(Idempotent(ctx, c, "inner", returning(math.NaN()), long)))
	}, long)
	want(t, err, io.EOF)
	equal(t, errors.Is(err, ErrNoResult), false)
}

func TestWorkThatStopsEarlyLeavesTheIdFree(t *testing.T) {
	t.Parallel()
	c := open(t, "memory:")
	ctx, cancel := context.WithCancel(background)
	defer cancel()
	want(t, errOf(Idempotent(ctx, c, "k", func(ctx context.Context, _ uint64) (int, error) {
		cancel()
		return 1, ctx.Err()
	}, long)), context.Canceled)
	equal(t, check(Idempotent(background, c, "k", returning(10), long)), 10)
}

func TestASerializerStoresAResultAndAReplayIsTold(t *testing.T) {
	t.Parallel()
	c, replays := open(t, "memory:"), 0
	options := []Option{long, OnReplay(func() { replays++ }), Serializer(func(m money) (string, error) {
		if m.cents < 0 {
			return "", io.EOF
		}
		return strconv.Itoa(m.cents), nil
	}, func(text string) (money, error) {
		cents, err := strconv.Atoi(text)
		return money{cents}, err
	})}
	want(t, errOf(Idempotent[int](background, c, "k", nil, options...)), ErrInvalid)
	for i, cents := range []int{9, 1} {
		equal(t, check(Idempotent(background, c, "k", returning(money{cents}), options...)), money{9})
		want(t, errOf(Idempotent(background, c, "negative", returning(money{-1}), options...)), ErrNoResult)
		equal(t, replays, 2*i)
	}
	check(Idempotent(background, c, "text", returning("nine"), long))
	want(t, errOf(Idempotent[money](background, c, "text", nil, options...)), ErrNoResult)
}
